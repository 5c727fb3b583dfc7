import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.postgresql.PGConnection;

/** Writers with pgjdbc, one HikariCP pool for each connection string. load.py describes the arguments and the output. */
public final class PgjdbcLoad {
    private static final int PAUSE_MILLISECONDS = 200;
    private static volatile boolean isStopping;

    private final HikariDataSource pool;
    /** A pool replaces a closed connection silently, which would hide a lost session. Nothing else may close one. */
    private final Set<PGConnection> connections = ConcurrentHashMap.newKeySet();

    private PgjdbcLoad(String connectionString, int size) {
        HikariConfig configuration = new HikariConfig();
        configuration.setJdbcUrl(connectionString);
        configuration.setPassword(System.getenv("PGPASSWORD"));
        configuration.setMaximumPoolSize(size);
        configuration.setMaxLifetime(0);
        pool = new HikariDataSource(configuration);
    }

    public static void main(String[] arguments) throws IOException {
        int nextWriter = Integer.parseInt(arguments[0]);
        int size = Integer.parseInt(arguments[1]);
        try {
            for (int index = 2; index < arguments.length; index++) {
                PgjdbcLoad load = new PgjdbcLoad(arguments[index], size);
                for (int count = 0; count < size; count++) {
                    int writer = nextWriter++;
                    new Thread(() -> load.write(writer)).start();
                }
            }
        } catch (RuntimeException error) {
            report(error);
        }
        System.in.readAllBytes();
        isStopping = true;
    }

    private void write(int writer) {
        try {
            for (int number = 1; !isStopping; number++) {
                insert(writer, number);
                System.out.println("ack " + writer + " " + number);
                Thread.sleep(PAUSE_MILLISECONDS);
            }
        } catch (SQLException | InterruptedException | RuntimeException error) {
            report(error);
        }
    }

    private void insert(int writer, int number) throws SQLException {
        try (Connection connection = pool.getConnection();
                PreparedStatement statement = connection.prepareStatement("INSERT INTO ledger (writer, number) VALUES (?, ?)")) {
            connections.add(connection.unwrap(PGConnection.class));
            if (connections.size() > pool.getMaximumPoolSize()) {
                throw new SQLException("the pool replaced a connection");
            }
            connection.setAutoCommit(false);
            statement.setInt(1, writer);
            statement.setInt(2, number);
            statement.executeUpdate();
            connection.commit();
        }
    }

    private static void report(Exception error) {
        System.out.println("error " + error.toString().replaceAll("\\s+", " "));
    }
}

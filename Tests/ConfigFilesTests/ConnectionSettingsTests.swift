import ClusterModel
import Testing

@testable import ConfigFiles

@Suite struct ConnectionSettingsTests {
    @Test func `K14 the keyword form is read as libpq reads it`() throws {
        let settings = try ConnectionSettings(
            parsing: #"host = /run/postgresql port=5435 dbname='my db' user=it\'s password='p\\w\'d' sslmode=disable"#)
        #expect(settings.host == "/run/postgresql")
        #expect(settings.isSocketDirectory)
        #expect(settings.port == 5435)
        #expect(settings.database == "my db")
        #expect(settings.user == "it's")
        #expect(settings.password == Secret(#"p\w'd"#))
        #expect(settings.options == ["sslmode": "disable"])
    }

    @Test(arguments: ["host=/tmp pasword=hidden", "postgresql://localhost?pasword=hidden"])
    func `K14 an unknown parameter is named, and its value is not`(dsn: String) {
        let problem = #expect(throws: ConnectionSettings.Problem.self) { try ConnectionSettings(parsing: dsn) }
        #expect(problem?.reason == "the installed libpq knows no connection parameter \"pasword\"")
    }

    @Test func `K14 the URI form is read as libpq reads it`() throws {
        let settings = try ConnectionSettings(parsing: "postgresql://me:p%40ss@[fd00::1]:5435/app?connect_timeout=3")
        #expect(settings.host == "fd00::1")
        #expect(settings.port == 5435)
        #expect(settings.database == "app")
        #expect(settings.user == "me")
        #expect(settings.password == Secret("p@ss"))
        #expect(settings.options == ["connect_timeout": "3"])
        let socket = try ConnectionSettings(parsing: "postgres://%2Frun%2Fpostgresql")
        #expect(socket.host == "/run/postgresql")
        #expect(socket.database == "postgres")
        #expect(try ConnectionSettings(parsing: "postgresql:///db?host=/tmp").host == "/tmp")
    }

    @Test(arguments: [
        "host", "host=a,b", "port=0", "port=70000", "nohost=a", "password='open", "postgresql://a:b:c/", "=x",
        "postgresql://[::1", "postgresql://a%zz/", "postgresql://a/b?c", "postgresql://u:p@a/db?sslmod=x",
    ])
    func `K14 what libpq would refuse is refused at load`(dsn: String) {
        #expect(throws: ConnectionSettings.Problem.self) { try ConnectionSettings(parsing: dsn) }
    }

    @Test(arguments: [
        "host=a password=x canary", "password=x canary=1", "postgresql://u:canary%zz@a/db", "postgresql://u:canary@[::1/db",
        "postgresql://u:x@canary@a/db", "postgresql://u:x?canary@a/db", "postgresql://a?password=canary@b", "postgresql://u:canary/x@a",
        "postgresql://u:canary%ff@a", "password=x\0canary",
    ])
    func `K14 a refusal never quotes the password, and redaction removes the whole string`(dsn: String) {
        let problem = #expect(throws: ConnectionSettings.Problem.self) { try ConnectionSettings(parsing: dsn) }
        #expect(problem?.reason.contains("canary") == false)
        #expect(ConnectionSecrets(dsn).cleaned == Redactor.mark)
    }

    @Test func `K14 a client that skips the connection string judges neither it nor the port that it may name`() throws {
        let start = "node: {name: a, address: 10.0.1.1}\napi: {port: 5434}\npostgresql: {connect_dsn: "
        for dsn in ["port=6000", "nohost=a"] {
            let loaded = try ConfigurationFile.parse(Array("\(start)\(dsn)}".utf8), file: "f", readsDSN: false)
            #expect(loaded.configuration.api.port == 5434)
        }
        #expect(try ConfigurationFile.parse(text: start + "port=6000}").configuration.postgresql?.port == 6000)
        #expect(throws: ConfigurationErrors.self) { try ConfigurationFile.parse(text: start + "port=6000 nohost=a}") }
    }

    @Test func `K14 the password is in the parameters and nowhere else`() throws {
        let settings = try ConnectionSettings(parsing: "host=a password='x y' user=u")
        let parameters = settings.parameters(defaultPort: 5434).map { "\($0.key)=\($0.value)" }
        #expect(parameters == ["dbname=postgres", "host=a", "password=x y", "port=5434", "user=u"])
        #expect(settings.description == "host=a dbname=postgres user=u password=(hidden)")
        #expect(!String(reflecting: settings).contains("x y"))
    }
}

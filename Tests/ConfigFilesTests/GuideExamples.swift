/// Configuration files with the keys that the original operations guide uses. `GuideTests` loads that guide's own files.
enum GuideExamples {
    static let firstNode = """
        version: 1

        api:
          auth_token: "example-token"
          bind_address: 127.0.0.1
          port: 8080

        node:
          address: 192.0.2.11
          name: node1

        postgresql:
          connect_dsn: "dbname=postgres host=/var/run/postgresql"
          data_dir: /var/lib/postgresql/16/main
          bin_dir: /usr/lib/postgresql/16/bin

        proxy:
          replica_port: 5433
          primary_port: 5432

        raft:
          bootstrap: true  # creates the cluster
          bind_port: 8301
          data_dir: /srv/pgbastion/raft

        """

    /// Without a `postgresql` section: a witness.
    static let secondNode = """
        version: 1
        node: {address: 192.0.2.12, name: node2}
        raft:
          bootstrap: false
          data_dir: /srv/pgbastion/raft
        # The other keys keep their defaults.

        """

    /// The least a file needs.
    static let minimal = "node: {name: node1, address: 10.0.1.1}\n"
}

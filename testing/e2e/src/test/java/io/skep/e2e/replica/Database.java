package io.skep.e2e.replica;

import java.util.Locale;

/** The databases of a {@link ReplicaCluster}. Each serves its command-line client on a port of its node. */
enum Database {
    POSTGRES(
            7001,
            "SELECT 'ok' FROM bt_index_check('ledger_pkey', true) WHERE NOT EXISTS (SELECT FROM verify_heapam('ledger'));",
            "ok"),
    MARIADB(7002, "CHECK TABLE ledger EXTENDED;", "test.ledger\tcheck\tstatus\tOK"),
    SQLITE(7003, "PRAGMA integrity_check;", "ok");

    private final int port;

    /** The database's own check of its files. */
    final String check;

    /** What that prints if they are intact. */
    final String intact;

    Database(int port, String check, String intact) {
        this.port = port;
        this.check = check;
        this.intact = intact;
    }

    /** Returns its name in the Compose file. */
    String key() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns the name of its service and of its volume. */
    String fullName() {
        return ReplicaCluster.STACK + "_" + key();
    }

    int port() {
        return port;
    }
}

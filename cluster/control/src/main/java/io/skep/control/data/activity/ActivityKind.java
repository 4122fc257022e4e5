package io.skep.control.data.activity;

/** The operations on an app's data. Leases store these names. */
public enum ActivityKind {
    MOVE("move"),
    RENAME("rename"),
    BACKUP("backup"),
    RESTORE("restore"),
    FILE_RESTORE("file restore"),
    /** Includes the adoption of a copy. */
    IMPORT("import"),
    EXPORT("export"),
    CONVERSION("conversion"),
    SAFE_UPDATE("safe update"),
    RUN("run"),
    /** Includes a release. */
    REMOVAL("removal"),
    /** A plain one, which copies no data. */
    DEPLOYMENT("deployment");

    private final String noun;

    ActivityKind(String noun) {
        this.noun = noun;
    }

    public String noun() {
        return noun;
    }

    /** Returns whether it changes the services of a stack. */
    boolean deploys() {
        return this == SAFE_UPDATE || this == DEPLOYMENT;
    }

    boolean alwaysStopsTasks() {
        return switch (this) {
            case MOVE, RENAME, RESTORE, CONVERSION, SAFE_UPDATE -> true;
            case BACKUP, FILE_RESTORE, IMPORT, EXPORT, RUN, REMOVAL, DEPLOYMENT -> false;
        };
    }

    /** Returns whether a volume's record, a deployment or a task registers it once it has begun. */
    boolean hasOwnRecord() {
        return switch (this) {
            case MOVE, RENAME, BACKUP, RESTORE, CONVERSION, SAFE_UPDATE, RUN, DEPLOYMENT -> true;
            case FILE_RESTORE, IMPORT, EXPORT, REMOVAL -> false;
        };
    }
}

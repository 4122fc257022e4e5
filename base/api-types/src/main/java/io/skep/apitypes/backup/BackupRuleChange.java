package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;

/**
 * The owner's decision about some data. It comes before the labels, and applies from the next run on.
 *
 * @param source an absolute host path, or a volume's name with an optional path inside it
 * @param node the node that has it; it may be omitted if only one can
 * @param choice what the backups do with it
 */
public record BackupRuleChange(String source, @OmitEmpty String node, Choice choice) {
    /** What the backups do with some data. */
    public enum Choice {
        /** They save it, however large it is. */
        INCLUDE,
        /** They leave it out. */
        EXCLUDE,
        /** The labels and the defaults decide. */
        DEFAULT,
        /** A value of a newer release. */
        UNKNOWN
    }
}

package io.skep.control.data.activity;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Decides what happens to an operation while another one runs on the same data. It is refused if the other one's
 * outcome would change the meaning of the request. {@link Activities} decides which operations meet.
 */
public final class ConflictTable {
    /** What a newcomer does, from the mildest to the strictest. */
    public enum Decision {
        PROCEEDS,
        WAITS,
        REFUSED
    }

    /** A row for each newcomer, and a column for each running operation: "." proceeds, W waits, R is refused. */
    private static final String TABLE = """
                         MOVE RENAME BACKUP RESTORE FILE_RESTORE IMPORT EXPORT CONVERSION SAFE_UPDATE RUN REMOVAL DEPLOYMENT
            MOVE         R    R      W      W       W            W      W      R          W           W   R       .
            RENAME       R    R      W      W       W            W      W      R          R           W   R       W
            BACKUP       W    R      W      W       W            W      .      W          W           .   R       .
            RESTORE      W    R      W      R       W            R      W      W          R           W   R       .
            FILE_RESTORE W    R      W      W       W            W      W      W          W           .   R       .
            IMPORT       W    R      W      W       W            W      W      W          R           W   R       .
            EXPORT       W    R      .      W       W            W      .      W          W           W   R       .
            CONVERSION   W    R      W      W       W            W      W      .          W           W   R       .
            SAFE_UPDATE  W    W      W      W       W            W      W      W          R           W   W       .
            RUN          W    R      .      W       .            W      W      W          R           .   R       .
            REMOVAL      R    R      W      R       W            W      W      R          R           W   W       .
            DEPLOYMENT   .    .      .      .       .            .      .      .          R           .   .       .
            """;

    private static final Map<List<ActivityKind>, Decision> DECISIONS = parse();

    private ConflictTable() {}

    public static Decision decide(ActivityKind newcomer, ActivityKind running) {
        return Objects.requireNonNull(
                DECISIONS.get(List.of(newcomer, running)),
                () -> "the conflict table has no entry for " + newcomer + " during " + running);
    }

    private static Map<List<ActivityKind>, Decision> parse() {
        List<String[]> lines =
                TABLE.lines().map(line -> line.strip().split(" +", -1)).toList();
        String[] columns = lines.getFirst();
        Map<List<ActivityKind>, Decision> decisions = new HashMap<>();
        for (String[] row : lines.subList(1, lines.size())) {
            for (int i = 0; i < columns.length; i++) {
                decisions.put(
                        List.of(ActivityKind.valueOf(row[0]), ActivityKind.valueOf(columns[i])), decision(row[i + 1]));
            }
        }
        return Map.copyOf(decisions);
    }

    private static Decision decision(String cell) {
        return switch (cell) {
            case "." -> Decision.PROCEEDS;
            case "W" -> Decision.WAITS;
            case "R" -> Decision.REFUSED;
            default -> throw new IllegalArgumentException("invalid entry in the conflict table: " + cell);
        };
    }
}

package io.skep.control.data.activity;

import static io.skep.control.data.activity.ActivityKind.BACKUP;
import static io.skep.control.data.activity.ActivityKind.DEPLOYMENT;
import static io.skep.control.data.activity.ActivityKind.RENAME;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.ErrorCode;
import io.skep.control.data.activity.ConflictTable.Decision;
import io.skep.control.model.CommandException;
import io.skep.wire.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Starts each operation during each other one, and expects what the manual's table says. */
final class ActivityPairsTest {
    private static final Path MANUAL = Path.of("../../docs/internals/volumes.md");

    private final BusyStack stack = new BusyStack("data");

    static Stream<Arguments> pairs() throws IOException {
        List<List<String>> table = Files.readAllLines(MANUAL).stream()
                .dropWhile(line -> !line.startsWith("| newcomer"))
                .takeWhile(line -> line.startsWith("|"))
                .map(line -> Stream.of(line.split("\\|", -1)).map(String::strip).toList())
                .toList();
        return Stream.of(ActivityKind.values())
                .flatMap(newcomer -> Stream.of(ActivityKind.values())
                        .map(running -> Arguments.of(newcomer, running, cell(table, newcomer, running))));
    }

    private static Decision cell(List<List<String>> table, ActivityKind newcomer, ActivityKind running) {
        List<String> rows = table.stream().map(row -> row.get(1)).toList();
        assertThat(rows).contains(newcomer.noun());
        assertThat(table.getFirst()).contains(running.noun());
        String cell =
                table.get(rows.indexOf(newcomer.noun())).get(table.getFirst().indexOf(running.noun()));
        return cell.isEmpty() ? Decision.PROCEEDS : Decision.valueOf(cell.toUpperCase(Locale.ROOT));
    }

    @ParameterizedTest(name = "{0} during {1}: {2}")
    @MethodSource("pairs")
    void newcomerFollowsTheTable(ActivityKind newcomer, ActivityKind running, Decision expected) {
        assertThat(ConflictTable.decide(newcomer, running)).isEqualTo(expected);
        String first = stack.start(running);
        assertThat(stack.runs(running, first)).isTrue();
        stack.cluster.changeLeader();

        Command.Builder command = stack.command(newcomer, "data");
        String second = request(newcomer, command, first);

        assertThat(
                        second == null
                                ? Decision.REFUSED
                                : stack.runs(newcomer, second) ? Decision.PROCEEDS : Decision.WAITS)
                .as("%s during %s", newcomer, running)
                .isEqualTo(expected);
        if (running == DEPLOYMENT && expected == Decision.PROCEEDS) {
            // It takes no lock, and any later change may supersede it.
            return;
        }
        assertThat(stack.runs(running, first))
                .as("%s continues despite %s", running, newcomer)
                .isTrue();
        stack.finish(running, first);
        // After a rename, a safe update finds no data under the old name.
        if (second != null && expected == Decision.WAITS && running != RENAME) {
            assertThat(stack.runs(newcomer, second))
                    .as("%s follows %s", newcomer, running)
                    .isTrue();
            finishInTurn(newcomer, second, command);
        }
    }

    /** Returns the ID of the operation or of its place in the queue, or null if it is refused. */
    private @Nullable String request(ActivityKind kind, Command.Builder command, String runningId) {
        try {
            String id = stack.execute(command);
            // A backup joins the one in progress, and so waits for it.
            if (kind != BACKUP || !id.equals(runningId)) {
                return id;
            }
        } catch (CommandException e) {
            assertThat(e.text()).containsAnyOf("in progress", "already being moved");
            if (e.errorCode() != ErrorCode.BUSY) {
                return null;
            }
        }
        return stack.execute(BusyStack.lease(Activity.ofStack(kind, "shop", List.of("data"))));
    }

    private void finishInTurn(ActivityKind kind, String id, Command.Builder command) {
        boolean queued = kind.hasOwnRecord() && stack.state().activityLeases().get(id) != null;
        stack.finish(kind, queued ? stack.execute(command.setActivityId(id)) : id);
        assertThat(new Activities(stack.state()).all()).isEmpty();
        assertThat(stack.data().hasHold()).isFalse();
    }
}

package io.skep.e2e.stack;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * A row of the reference's table of differences. It excuses a difference only if a command has said so.
 *
 * @param row text of that row
 * @param notice text that a command of the round must have printed
 */
record ListedDifference(String row, String notice, Predicate<ComposeDifference> covers) {
    private static final Path REFERENCE = ComposeLab.HOME.resolve("docs/reference/compose.md");
    private static final List<ListedDifference> ALL = List.of(
            new ListedDifference(
                    "from a computer that is no node",
                    "the data of ./files lives in the volume",
                    ListedDifference::isShippedDirectory),
            new ListedDifference(
                    "`up` after an edit of a shipped file",
                    "because a mounted file has changed",
                    ListedDifference::isEarlyEdit));

    private static boolean isShippedDirectory(ComposeDifference difference) {
        return difference.seat().equals(ComposeSeat.LAPTOP)
                && (difference.fact().equals(ShopState.DIRECTORY)
                        || (difference.fact().equals(ComposeDifference.OUTPUT)
                                && difference.step().contains(">files/")));
    }

    /** The file holds the number of the step that wrote it. */
    private static boolean isEarlyEdit(ComposeDifference difference) {
        if (difference.fact().equals(ShopState.FILE)) {
            return Stream.of(difference.expected(), difference.actual()).allMatch(value -> value.matches("[0-9]+"))
                    && Integer.parseInt(difference.actual()) > Integer.parseInt(difference.expected());
        }
        // Compose's container reads the edit at its next restart.
        return difference.fact().equals("web restarted")
                && (difference.actual().equals(ShopState.WITH_EDIT)
                        || (difference.actual().equals("true")
                                && difference.expected().equals(ShopState.WITH_EDIT)));
    }

    /** Returns all of them, and fails if the reference lacks the row of one. */
    static List<ListedDifference> read() throws IOException {
        List<String> lines = Files.readAllLines(REFERENCE);
        for (ListedDifference listed : ALL) {
            if (lines.stream().noneMatch(line -> line.startsWith("|") && line.contains(listed.row))) {
                throw new AssertionError(
                        REFERENCE + " has no row with \"" + listed.row + "\"; update ListedDifference");
            }
        }
        return ALL;
    }

    boolean excuses(ComposeDifference difference, String printed) {
        return covers.test(difference) && printed.contains(notice);
    }
}

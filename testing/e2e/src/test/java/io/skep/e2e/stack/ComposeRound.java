package io.skep.e2e.stack;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Types steps at all seats, on a new copy of the project {@code shop}, and compares Skep with Compose after each. A
 * seat leaves the round when its state differs.
 */
final class ComposeRound {
    private static final Duration SETTLE_TIMEOUT = Duration.ofSeconds(45);
    private static final String RELEASE = "release ";

    /** A step without one only edits files. */
    private static final Pattern COMMAND = Pattern.compile("docker|curl|verdict");

    private final ComposeLab lab;
    private final String project;
    private final List<ListedDifference> listed;
    private final List<Player> players;
    private final Player compose;
    private final List<String> unlisted = new ArrayList<>();

    /** A seat's progress in the round. */
    private final class Player {
        final ComposeSeat seat;
        final StringBuilder printed = new StringBuilder();
        ShopState before = ShopState.EMPTY;
        ShopState state = ShopState.EMPTY;

        Player(ComposeSeat seat) {
            this.seat = seat;
        }

        Shell.Result type(String step) {
            before = state;
            Shell.Result result = seat.type(project, step);
            printed.append(result.err());
            return result;
        }

        ShopState observe() {
            state = ShopState.observe(seat, project);
            return state;
        }

        List<ComposeDifference> stateDifferences(String step) {
            return ComposeDifference.between(
                    seat.name(), step, compose.state.since(compose.before), state.since(before));
        }

        boolean isUnlisted(ComposeDifference difference) {
            return listed.stream().noneMatch(row -> row.excuses(difference, printed.toString()));
        }
    }

    ComposeRound(ComposeLab lab, String project) throws IOException {
        this.lab = lab;
        this.project = project;
        this.listed = ListedDifference.read();
        this.players = new ArrayList<>(lab.seats().stream().map(Player::new).toList());
        this.compose = players.getFirst();
    }

    /** Returns the differences that the reference does not list. */
    List<String> play(List<String> steps) throws IOException {
        publish("app", "1", "2", "3", "4", "broken");
        publish("db", "1", "2");
        publish("worker", "1", "2", "broken");
        release("1");
        lab.seats().forEach(seat -> seat.create(project, "shop"));
        for (String step : steps) {
            if (players.size() == 1 || (step.endsWith("# steady") && compose.state.crashing())) {
                continue;
            }
            ComposeLab.log(project + "$ " + step);
            if (step.startsWith(RELEASE)) {
                release(step.substring(RELEASE.length()));
            } else if (!COMMAND.matcher(step).find()) {
                players.forEach(player -> player.seat.type(project, step).expect());
            } else {
                compare(step, ComposeLab.atOnce(players, player -> player.type(step)));
            }
        }
        ComposeLab.atOnce(lab.seats(), seat -> seat.remove(project));
        return unlisted;
    }

    private void publish(String image, String... versions) throws IOException {
        for (String version : versions) {
            lab.images().publishApp(project + "/" + image, version, version);
        }
    }

    private void release(String version) throws IOException {
        lab.images().publishApp(project + "/app", "release", version);
    }

    private void compare(String step, List<Shell.Result> results) {
        settle(step);
        ComposeLab.log("  exit status " + results.getFirst().status() + ", serving "
                + compose.state.starts().keySet());
        for (int i = players.size() - 1; i > 0; i--) {
            Player player = players.get(i);
            Shell.Result result = results.get(i);
            List<ComposeDifference> differences = new ArrayList<>(player.stateDifferences(step));
            if (!isOutcomeOfWait(step, result)) {
                differences.addAll(
                        0,
                        ComposeDifference.between(player.seat.name(), step, facts(results.getFirst()), facts(result)));
            }
            List<ComposeDifference> unexpected =
                    differences.stream().filter(player::isUnlisted).toList();
            if (!unexpected.isEmpty()) {
                unlisted.add("%s, %s, after `%s`: %s".formatted(project, player.seat.name(), step, unexpected));
                ComposeLab.log("DIFFERENCE: " + unlisted.getLast() + "\n"
                        + result.err().indent(4).stripTrailing());
            }
            if (differences.stream().anyMatch(ComposeDifference::lasts)
                    || unexpected.stream()
                            .anyMatch(difference -> difference.fact().equals(ShopState.FILE))) {
                ComposeLab.log("  the " + player.seat.name() + " leaves the round");
                player.seat.type(project, "docker stack ps \"$PROJECT\"; docker stack history \"$PROJECT\"");
                players.remove(i);
            }
        }
    }

    /** Waits until Compose's containers are at rest, and then until Skep's are the same or the time is up. */
    private void settle(String step) {
        Await.untilMatches("Compose's containers settle", Shell.COMMAND_TIMEOUT, compose::observe, ShopState::settled);
        Instant end = Instant.now().plus(SETTLE_TIMEOUT);
        Await.until(
                "Compose's containers stay settled",
                Shell.COMMAND_TIMEOUT,
                () -> {
                    // Compose's state can still change, when a crashing service is restarted after a long delay.
                    ComposeLab.atOnce(players, Player::observe);
                    return compose.state.settled()
                            && (Instant.now().isAfter(end)
                                    || players.stream()
                                            .allMatch(player -> player.stateDifferences(step).stream()
                                                    .noneMatch(player::isUnlisted)));
                },
                () -> compose.state.toString());
    }

    /**
     * Compose's {@code --wait} polls, so it sees an exit only by chance. The status that it can give for the outcome is
     * right too.
     */
    private boolean isOutcomeOfWait(String step, Shell.Result result) {
        return step.contains("--wait")
                && compose.state.exited()
                && result.status() == (compose.state.crashing() ? 1 : 0);
    }

    private static Map<String, String> facts(Shell.Result result) {
        return Map.of(
                ComposeDifference.STATUS,
                String.valueOf(result.status()),
                ComposeDifference.OUTPUT,
                result.out().strip());
    }
}

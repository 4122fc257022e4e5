package io.skep.e2e.outage;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The scenarios of one round, written as {@code hang+refuse:idle}.
 *
 * @param isIdle whether the clients stay away until Skep has reported the fault, or should have
 */
record RoundPlan(List<Scenario> scenarios, boolean isIdle) {
    private static final String IDLE = ":idle";
    private static final String APPS = "apps";

    /** Parses rounds that are separated by commas, or {@code all}. */
    static List<RoundPlan> parse(String text, long seed) {
        return text.equals("all")
                ? all(seed)
                : Stream.of(text.split(",", -1)).map(RoundPlan::parseRound).toList();
    }

    /** Half of the hosts' faults run without clients; the next seed takes the other half. */
    private static List<RoundPlan> all(long seed) {
        List<RoundPlan> rounds = new ArrayList<>();
        for (Scenario scenario : HostScenarios.ALL) {
            rounds.add(new RoundPlan(List.of(scenario), (seed + rounds.size()) % 2 == 0));
        }
        Collections.shuffle(rounds, new Random(seed));
        rounds.addFirst(new RoundPlan(AppScenarios.ALL, seed % 2 == 0));
        rounds.addFirst(new RoundPlan(AppScenarios.ALL, seed % 2 != 0));
        return rounds;
    }

    private static RoundPlan parseRound(String text) {
        String names = text.replaceFirst(IDLE + "$", "");
        RoundPlan round = new RoundPlan(
                names.equals(APPS)
                        ? AppScenarios.ALL
                        : Stream.of(names.split("\\+", -1))
                                .distinct()
                                .map(RoundPlan::find)
                                .toList(),
                text.endsWith(IDLE));
        if (round.isOnHost() && round.scenarios.size() > 1) {
            throw new IllegalArgumentException("invalid round '" + text + "': a fault of a host needs its own round");
        }
        return round;
    }

    private static Scenario find(String name) {
        List<Scenario> all = Stream.concat(AppScenarios.ALL.stream(), HostScenarios.ALL.stream())
                .toList();
        return all.stream()
                .filter(scenario -> scenario.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("unknown fault '" + name + "'; choose from: "
                        + all.stream().map(Scenario::name).toList()));
    }

    boolean isOnHost() {
        return scenarios.stream().anyMatch(Scenario::isOnHost);
    }

    @Override
    public String toString() {
        String names = scenarios.stream().map(Scenario::name).collect(Collectors.joining("+"));
        return (scenarios.equals(AppScenarios.ALL) ? APPS : names) + (isIdle ? IDLE : "");
    }
}

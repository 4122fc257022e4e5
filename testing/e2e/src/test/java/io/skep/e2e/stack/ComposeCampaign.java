package io.skep.e2e.stack;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The modes of {@code bin/trial compose-compare}. Each goes on after a failure, and lists all failures at its end. */
final class ComposeCampaign {
    private final ComposeLab lab;
    private final List<String> failures = new ArrayList<>();

    private ComposeCampaign(ComposeLab lab) {
        this.lab = lab;
    }

    /** Usage: {@code ComposeCampaign NEWER-DOCKER MODE ARGUMENT...}. Exits with 1 after a failure. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        System.setProperty("skep.newer.docker", arguments[0]);
        Path logs = ComposeLab.HOME.resolve("target/compose-compare/" + arguments[1]);
        // Deleting a disk is much faster than deleting the files of real images.
        ComposeLab lab =
                arguments[1].equals("upgrades") ? new ComposeLab("ccmp", "--disk", "16G") : new ComposeLab("ccmp");
        ComposeCampaign campaign = new ComposeCampaign(lab);
        try (lab) {
            if (arguments[1].equals("benchmark")) {
                lab.startForBenchmark();
            } else {
                lab.start();
            }
            try {
                campaign.run(arguments[1], List.of(arguments).subList(2, arguments.length));
            } finally {
                lab.saveLogs(logs);
                campaign.failures.forEach(ComposeLab::log);
            }
        }
        ComposeLab.log(campaign.failures.size() + " failures; the logs are in " + logs);
        System.exit(campaign.failures.isEmpty() ? 0 : 1);
    }

    private void run(String mode, List<String> arguments) throws IOException {
        String argument = arguments.getFirst();
        switch (mode) {
            case "random" -> {
                Instant end = Instant.now().plus(Duration.ofMinutes(Long.parseLong(arguments.get(1))));
                for (long seed = Long.parseLong(argument); Instant.now().isBefore(end); seed++) {
                    play(seed);
                }
            }
            case "replay" -> {
                for (String seed : Stream.of(argument.split(",", -1)).distinct().toList()) {
                    play(Long.parseLong(seed));
                }
            }
            case "steps" -> {
                String[] rounds = Files.readString(Path.of(argument)).strip().split("\n\n+", -1);
                for (int i = 0; i < rounds.length; i++) {
                    failures.addAll(new ComposeRound(lab, "shop" + (i + 1))
                            .play(rounds[i].lines().toList()));
                }
            }
            case "upgrades" -> {
                for (String app : argument.split(",", -1)) {
                    failures.addAll(new RealUpgrade(lab, app).run());
                }
            }
            case "benchmark" -> failures.addAll(new ComposeBenchmark(lab, Integer.parseInt(argument)).run());
            default -> throw new IllegalArgumentException("unknown mode " + mode);
        }
    }

    private void play(long seed) throws IOException {
        new ComposeRound(lab, "shop" + seed)
                .play(ComposeSteps.draw(seed))
                .forEach(difference -> failures.add("--replay " + seed + ": " + difference));
    }
}

package io.skep.e2e.outage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.outage.OutageRound.Deployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;

/** Deploys the apps of each {@link RoundPlan}, and plays it. {@code bin/trial owner-faults --faults} runs it. */
final class OutageCampaign {
    private final Map<String, Deployment> deployed = new LinkedHashMap<>();
    private final List<String> violations = new ArrayList<>();

    private OutageCampaign() {}

    /**
     * Usage: {@code OutageCampaign SEED DIRECTORY ROUNDS}. Exits with 1 after a violation, and with 2 if a round is
     * invalid.
     */
    public static void main(String[] arguments) throws IOException {
        List<RoundPlan> rounds;
        try {
            rounds = RoundPlan.parse(arguments[2], Long.parseLong(arguments[0]));
        } catch (IllegalArgumentException e) {
            System.err.println("owner-faults: " + e.getMessage());
            System.exit(2);
            return;
        }
        log("seed " + arguments[0] + ", rounds: " + rounds);
        OutageCampaign campaign = new OutageCampaign();
        campaign.run(rounds, Files.createDirectories(Path.of(arguments[1])));
        campaign.violations.forEach(OutageCampaign::log);
        log(campaign.violations.size() + " violations; the logs are in " + arguments[1]);
        System.exit(campaign.violations.isEmpty() ? 0 : 1);
    }

    private void run(List<RoundPlan> rounds, Path logs) throws IOException {
        try (Lab lab = new Lab("outage")) {
            OutageLab cluster = new OutageLab(lab);
            try {
                for (RoundPlan round : rounds) {
                    log("round " + round);
                    List<Deployment> deployments = deploy(cluster, round);
                    new OutageRound(cluster, round, deployments, this::report).play();
                }
            } finally {
                for (LabHost node : cluster.nodes()) {
                    Files.copy(node.log(), logs.resolve(node.name() + ".log"), StandardCopyOption.REPLACE_EXISTING);
                }
            }
        } catch (AssertionError | CompletionException e) {
            report("the run ended: " + e.getMessage());
        }
    }

    /** Keeps those apps of the previous round that this one needs, and returns once all answer. */
    private List<Deployment> deploy(OutageLab cluster, RoundPlan round) {
        List<String> needed = round.scenarios().stream().map(Scenario::app).toList();
        deployed.values().stream()
                .map(Deployment::app)
                .filter(app -> !needed.contains(app.name))
                .forEach(OutageApp::remove);
        deployed.keySet().retainAll(needed);
        List<Deployment> deployments = round.scenarios().stream()
                .map(scenario -> deployed.computeIfAbsent(scenario.app(), name -> {
                    OutageApp app = new OutageApp(cluster, name);
                    return new Deployment(app, scenario.deploy().apply(app), System.nanoTime());
                }))
                .toList();
        deployments.stream()
                .flatMap(each -> each.entrances().stream())
                .forEach(entrance -> Await.untilEquals(
                        entrance + " answers",
                        Shell.COMMAND_TIMEOUT,
                        "",
                        () -> OutsideClient.request(entrance, cluster.tls)));
        return deployments;
    }

    private void report(String violation) {
        log("VIOLATION: " + violation);
        violations.add(violation);
    }

    static void log(String line) {
        System.out.println(Instant.now().toString().substring(11, 19) + " " + line);
    }
}

package io.skep.e2e.contract;

import io.skep.e2e.install.EarlierRelease;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Runs scripts on one build, each on a cluster of one node. They mostly wait, so several run at a time. */
final class ScriptRunner {
    private static final int ON_SHARED_CLUSTER = 6;
    private static final int OWN_CLUSTERS = 2;
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Lab lab;
    private final Path build;

    /**
     * @param completed whether the script ran to its end
     * @param output what it printed, to explain a result
     */
    record Outcome(boolean completed, Set<String> facts, String output) {}

    /** @param build the source tree of the client and the daemon */
    ScriptRunner(Lab lab, Path build) {
        this.lab = lab;
        this.build = build;
    }

    /** Returns when all scripts have ended. */
    Map<Script, Future<Outcome>> run(List<Script> scripts) {
        Map<Script, Future<Outcome>> outcomes = new LinkedHashMap<>();
        try (ExecutorService shared = Executors.newFixedThreadPool(ON_SHARED_CLUSTER);
                ExecutorService own = Executors.newFixedThreadPool(OWN_CLUSTERS)) {
            scripts.stream()
                    .filter(Script::needsOwnCluster)
                    .forEach(script -> outcomes.put(script, own.submit(() -> runOnOwnCluster(script))));
            List<Script> others =
                    scripts.stream().filter(script -> !script.needsOwnCluster()).toList();
            if (!others.isEmpty()) {
                LabHost host = startCluster(build);
                others.forEach(script ->
                        outcomes.put(script, shared.submit(() -> outcome(script, run(host, build, script, 0)))));
            }
        }
        return outcomes;
    }

    private Outcome runOnOwnCluster(Script script) throws IOException {
        Path first = script.upgradesFrom()
                .map(version -> EarlierRelease.of(version).build())
                .orElse(build);
        LabHost host = startCluster(first);
        try {
            Shell.Result result = run(host, first, script, 0);
            if (result.status() == 0 && script.upgradesFrom().isPresent()) {
                host.stop();
                ContractSession.startDaemon(host, build);
                result = run(host, build, script, 1);
            }
            return outcome(script, result);
        } finally {
            host.powerOff();
        }
    }

    private LabHost startCluster(Path daemon) {
        LabHost host = addHost();
        ContractSession.startDaemon(host, daemon);
        host.load(lab.image());
        shell(host, daemon, lab.state(), "set_up_cluster").expect();
        return host;
    }

    private synchronized LabHost addHost() {
        return lab.add(lab.hosts().size() + 1);
    }

    private Shell.Result run(LabHost host, Path client, Script script, int part) throws IOException {
        Path project = Files.createDirectories(lab.state().resolve(script.name()));
        return shell(host, client, project, script.parts().get(part));
    }

    private Shell.Result shell(LabHost host, Path client, Path directory, String commands) {
        List<String> command = List.of(
                lab.tool(),
                "exec",
                String.valueOf(host.number()),
                "env",
                "--chdir=" + directory,
                "HOME=" + host.directory(),
                "DOCKER_HOST=" + host.socket(),
                "ADDRESS=" + host.address(),
                "SKEP_BUILT=" + client,
                "RESULTS=" + directory + ".results",
                "bash",
                "-c",
                "exec 2>&1; source \"$0\"\n" + commands,
                Script.DIRECTORY + "/helpers");
        return Shell.run(TIMEOUT, lab.environment(), command);
    }

    private Outcome outcome(Script script, Shell.Result result) throws IOException {
        Set<String> facts = new TreeSet<>(Set.of(script.checksum()));
        Path results = lab.state().resolve(script.name() + ".results");
        if (Files.exists(results)) {
            facts.addAll(Files.readAllLines(results));
        }
        return new Outcome(result.status() == 0 && facts.size() > 1, facts, result.out() + result.err());
    }
}

package io.skep.e2e.script;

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
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Runs scripts, each on a cluster of one node. They mostly wait, so several run at a time. */
final class ScriptRunner {
    private static final int ON_SHARED_CLUSTER = 6;
    private static final int OWN_CLUSTERS = 2;
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Lab lab;

    /**
     * @param completed whether the script ran to its end
     * @param output what it printed, to explain a result
     */
    record Outcome(boolean completed, List<String> results, String output) {}

    ScriptRunner(Lab lab) {
        this.lab = lab;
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
                LabHost host = startCluster();
                others.forEach(script -> outcomes.put(script, shared.submit(() -> run(host, script))));
            }
        }
        return outcomes;
    }

    private Outcome runOnOwnCluster(Script script) throws IOException {
        LabHost host = startCluster();
        try {
            return run(host, script);
        } finally {
            host.powerOff();
        }
    }

    private LabHost startCluster() {
        LabHost host = addHost();
        host.startWithContainers();
        host.load(lab.image());
        shell(host, lab.state(), "set_up_cluster").expect();
        return host;
    }

    private synchronized LabHost addHost() {
        return lab.add(lab.hosts().size() + 1);
    }

    private Outcome run(LabHost host, Script script) throws IOException {
        Path project = Files.createDirectories(lab.state().resolve(script.name()));
        Path results = Files.createFile(lab.state().resolve(script.name() + ".results"));
        StringBuilder output = new StringBuilder();
        boolean completed = true;
        for (int part = 0; completed && part < script.parts().size(); part++) {
            if (part > 0) {
                host.stop();
                host.startWithContainers();
            }
            Shell.Result result = shell(host, project, script.parts().get(part));
            output.append(result.out()).append(result.err());
            completed = result.status() == 0;
        }
        return new Outcome(completed, Files.readAllLines(results), output.toString());
    }

    private Shell.Result shell(LabHost host, Path directory, String commands) {
        List<String> command = List.of(
                lab.tool(),
                "exec",
                String.valueOf(host.number()),
                "env",
                "--chdir=" + directory,
                "HOME=" + host.directory(),
                "DOCKER_HOST=" + host.socket(),
                "ADDRESS=" + host.address(),
                "SKEP_BUILT=" + System.getProperty("skep.home"),
                "RESULTS=" + directory + ".results",
                "bash",
                "-c",
                "exec 2>&1; source \"$0\"\n" + commands,
                Script.DIRECTORY + "/helpers");
        return Shell.run(TIMEOUT, lab.environment(), command);
    }
}

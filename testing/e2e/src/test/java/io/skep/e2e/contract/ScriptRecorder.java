package io.skep.e2e.contract;

import io.skep.api.contract.Contract;
import io.skep.e2e.lab.Lab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;

/** Records the results of the new and changed scripts on a release, for {@code bin/record-contract}. */
final class ScriptRecorder {
    private ScriptRecorder() {}

    /** Takes the release's source tree, and the directory of its contract. */
    public static void main(String[] arguments) throws IOException {
        Path release = Path.of(arguments[1]);
        Path file = release.resolve("results.txt");
        Contract earlier = Files.exists(file) ? Contract.read(file) : new Contract();
        List<Script> scripts = Script.all().stream()
                .filter(script -> script.runsOn(Contract.version(release)))
                .toList();
        List<String> failed = new ArrayList<>();
        try (Lab lab = new Lab("recscr")) {
            Map<Script, Future<ScriptRunner.Outcome>> runs = new ScriptRunner(lab, Path.of(arguments[0]))
                    .run(scripts.stream()
                            .filter(script -> script.resultsIn(earlier).isEmpty())
                            .toList());
            Contract recorded = new Contract();
            for (Script script : scripts) {
                Future<ScriptRunner.Outcome> run = runs.get(script);
                if (run == null) {
                    recorded.add(
                            script.name(),
                            script.resultsIn(earlier).orElseThrow().facts());
                    continue;
                }
                boolean ended = run.state() == Future.State.SUCCESS;
                System.out.printf(
                        "--- %s%n%s%n", script.name(), ended ? run.resultNow().output() : run.exceptionNow());
                if (ended && run.resultNow().completed()) {
                    recorded.add(script.name(), run.resultNow().facts());
                } else {
                    failed.add(script.name());
                }
            }
            recorded.write(file);
        }
        if (!failed.isEmpty()) {
            throw new IOException(
                    "failed to record " + failed + ": each script must run to its end, and have a result");
        }
    }
}

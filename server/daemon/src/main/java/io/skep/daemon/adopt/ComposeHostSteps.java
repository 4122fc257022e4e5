package io.skep.daemon.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.common.adopt.AdoptionRequest;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.adopt.ReturnRequest;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/** The steps of {@code skepd adopt} that move a host between Docker Compose and Skep, by name. */
public final class ComposeHostSteps {
    private final AdoptionRecords records = new AdoptionRecords(Path.of(AdoptionStage.DIRECTORY));

    private final Consumer<Finding> report;
    private final ComposeHostSwitch adoption;
    private final DockerReturn back;

    /** @param output receives the lines for the client */
    public ComposeHostSteps(OfflineEngine engine, Consumer<String> output) {

        this.report = finding -> output.accept(AdoptionFindings.encode(finding));
        this.adoption = new ComposeHostSwitch(records, engine, report);
        this.back = new DockerReturn(records, engine, report);
    }

    public static boolean includes(String step) {
        return step.startsWith("compose-") || step.startsWith("return-");
    }

    public void run(String step, JsonView request) throws IOException, InterruptedException {
        switch (step) {
            case "compose-check" -> {
                var _ = AdoptionRequest.read(request);
                adoption.check();
            }
            // A client of 0.6.0 asks for them, but needs none.
            case "compose-logins" -> {}
            case "compose-check-undo" -> adoption.requireUndoable();
            // systemd runs these three, also while another step has the lock.
            case "compose-suspend" -> DockerStandIn.suspend(records);
            case "compose-resume" -> DockerStandIn.resume(records, report);
            case "compose-paths" -> DockerPaths.refresh(records);
            case "return-check" -> back.check(ReturnRequest.read(request));
            default -> change(step, request);
        }
    }

    private void change(String step, JsonView request) throws IOException, InterruptedException {
        try (var _ = records.lock()) {
            switch (step) {
                case "compose-prepare" -> adoption.prepare();
                case "compose-switch" -> adoption.switchOver(AdoptionRequest.read(request));

                case "compose-finish" -> adoption.finish();
                case "compose-undo" -> adoption.undo();
                case "compose-recover" -> adoption.recover();
                case "return-switch" -> back.switchOver(ReturnRequest.read(request));
                case "return-finish" -> back.finish();
                case "return-recover" -> back.recover();
                default -> throw new IOException("unknown adoption step \"" + step + "\"; install a newer Skep");
            }
        }
    }
}

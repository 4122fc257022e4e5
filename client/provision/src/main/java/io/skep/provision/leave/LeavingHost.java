package io.skep.provision.leave;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.HostIdentity;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.adopt.ReturnRequest;
import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import io.skep.provision.host.SkepHost;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The host that gets the stacks: its files, its journal, and the steps of {@code skepd adopt} on it. */
record LeavingHost(String name, SkepHost skep) {
    private static final String JOURNAL = "/var/lib/skep-leave/journal.json";

    /** A step may copy large volumes. A lost connection is noticed by ssh. */
    private static final Duration TIMEOUT = Duration.ofHours(24);

    /** Calls a function of {@code leave.sh}, and returns its output. */
    String call(String function, Map<String, String> variables) throws IOException {
        try (InputStream in = Objects.requireNonNull(LeavingHost.class.getResourceAsStream("leave.sh"))) {
            String script = new String(in.readAllBytes(), StandardCharsets.UTF_8) + function + "\n";
            return new String(
                            skep.shell().run(script, variables, TIMEOUT).getBytes(StandardCharsets.ISO_8859_1),
                            StandardCharsets.UTF_8)
                    .strip();
        }
    }

    String call(String function, ComposeHome home, Map<String, String> variables) throws IOException {
        Map<String, String> all = new HashMap<>(variables);
        all.putAll(Map.of("DIRECTORY", home.directory(), "STAGING", home.staging(), "PROJECT", home.project()));
        return call(function, all);
    }

    boolean isThisComputer() throws IOException {
        return call("identity", Map.of()).equals(HostIdentity.ofHost());
    }

    List<String> missing(Collection<String> paths) throws IOException {
        return paths.isEmpty()
                ? List.of()
                : call("missing", Map.of("PATHS", String.join("\n", paths)))
                        .lines()
                        .toList();
    }

    List<String> list(String directory) throws IOException {
        return call("list", Map.of("DIRECTORY", directory)).lines().toList();
    }

    JsonView readJson(String file) throws IOException {
        String text = call("read_file", Map.of("FILE", file));
        return text.isEmpty() ? JsonView.EMPTY : JsonView.read(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns Docker's objects at the host's adoption; none if it was not adopted. */
    DockerSnapshot adoption() throws IOException {
        return new DockerSnapshot(readJson(AdoptionStage.DIRECTORY + "/snapshot.json"));
    }

    boolean isSwitching() throws IOException {
        return missing(List.of(AdoptionStage.DIRECTORY + "/return.json")).isEmpty();
    }

    @Nullable
    LeaveJournal journal() throws IOException {
        JsonView json = readJson(JOURNAL);
        return json.has() ? JsonDecoder.read(LeaveJournal.class, json) : null;
    }

    LeaveJournal record(LeaveJournal journal) throws IOException {
        call("write_journal", Map.of("TEXT", JsonText.compact(JsonEncoder.tree(journal))));
        return journal;
    }

    List<Finding> step(String step, ReturnRequest request) throws IOException {
        skep.api().close();
        return AdoptionFindings.decode(call("step", Map.of("STEP", step, "REQUEST", JsonText.compact(request.json()))));
    }
}

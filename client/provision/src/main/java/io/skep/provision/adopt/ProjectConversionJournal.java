package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The record of a project's unfinished conversion. It is stored on the host, so that any computer can continue.
 *
 * @param json contains secrets
 */
record ProjectConversionJournal(String name, JsonView json) {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(2);

    /** A lost connection looks like the end of the input. */
    private static final String WRITE = """
            install -d -m 700 "${FILE%/*}"
            (umask 077 && cat >"$FILE.new")
            [ "$(wc -c <"$FILE.new")" -eq "$BYTES" ]
            sync "$FILE.new"
            mv "$FILE.new" "$FILE"
            sync "${FILE%/*}" "${FILE%/*/*}"
            """;

    /** Each phase is stored before its work begins. */
    enum Phase {
        /** The containers stop, and the stack starts and is checked. */
        SWITCHING,
        /** The stack stays, and the containers are removed. */
        ACCEPTED,
        UNDOING
    }

    /** Parses its own text, so that the first run sees the same values as one that resumes. */
    static ProjectConversionJournal begin(
            ConvertedProject project, ConvertedStacks stacks, List<AppProbe> responding, List<AppProbe> closed)
            throws IOException {
        Map<String, Object> fields = Map.of(
                "Docker",
                JsonView.read(project.docker().toBytes()).fields(),
                "Saved",
                stacks.json(),
                "Ipv6Nat",
                true,
                "Ports",
                responding.stream().map(AppProbe::json).toList(),
                "ClosedPorts",
                closed.stream().map(AppProbe::json).toList());
        return new ProjectConversionJournal(
                project.name(), JsonView.read(JsonText.compact(fields).getBytes(StandardCharsets.UTF_8)));
    }

    static @Nullable ProjectConversionJournal read(RootShell shell, String name) throws IOException {
        String text = shell.run("[ ! -e \"$FILE\" ] || cat \"$FILE\"\n", Map.of("FILE", file(name)), SCRIPT_TIMEOUT);
        return text.isEmpty()
                ? null
                : new ProjectConversionJournal(name, JsonView.read(text.getBytes(StandardCharsets.ISO_8859_1)));
    }

    private static String file(String name) {
        return "/var/lib/skep-conversion/" + ApiRequest.encode(name) + ".json";
    }

    ProjectConversionJournal store(RootShell shell, Phase phase) throws IOException {
        Map<String, @Nullable Object> fields = json.fields();
        fields.put("Phase", phase.name());
        byte[] text = JsonText.compact(fields).getBytes(StandardCharsets.UTF_8);
        var _ = shell.run(
                WRITE,
                Map.of("FILE", file(name), "BYTES", Integer.toString(text.length)),
                out -> out.write(text),
                SCRIPT_TIMEOUT);
        return new ProjectConversionJournal(name, new JsonView(fields));
    }

    void delete(RootShell shell) throws IOException {
        var _ = shell.run("""
                rm -f "$FILE" "$FILE.new"
                sync "${FILE%/*}"
                rmdir --ignore-fail-on-non-empty "${FILE%/*}"
                """, Map.of("FILE", file(name)), SCRIPT_TIMEOUT);
    }

    Phase phase() throws IOException {
        return Stream.of(Phase.values())
                .filter(phase -> phase.name().equals(json.text("Phase")))
                .findFirst()
                .orElseThrow(() -> new IOException(file(name) + " is from a newer Skep; upgrade this client"));
    }

    ConvertedProject project() {
        return new ConvertedProject(name, new DockerSnapshot(json.at("Docker")));
    }

    ConvertedStacks stacks() throws IOException {
        return ConvertedStacks.read(json.at("Saved"));
    }

    boolean ipv6Nat() {
        return json.flag("Ipv6Nat");
    }

    /** Returns the ports that responded under Compose. */
    List<AppProbe> ports() {
        return json.list("Ports").stream().map(AppProbe::read).toList();
    }

    /** Returns those that other hosts could not reach. */
    List<AppProbe> closedPorts() {
        return json.list("ClosedPorts").stream().map(AppProbe::read).toList();
    }

    /** Omits the secrets. */
    @Override
    public String toString() {
        return name;
    }
}

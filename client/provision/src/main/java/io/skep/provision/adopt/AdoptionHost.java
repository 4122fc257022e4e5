package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.HostFacts;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.release.PackageSupply;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A manager host during an adoption: its records, and the steps of {@code skepd adopt} on it. */
final class AdoptionHost {
    private static final Duration RECORD_TIMEOUT = Duration.ofMinutes(2);

    /** A step may copy large volumes. A lost connection is noticed by ssh. */
    private static final Duration STEP_TIMEOUT = Duration.ofHours(24);

    /** Runs the check from the uploaded package, without installing that. */
    private static final String CHECK = """
            state=/var/lib/skep-cluster
            work=$(mktemp -d "$state/check.XXXXXX")
            trap 'rm -rf "$work"; [ -n "$KEEP" ] || rm -f "$state/package.$FORMAT"' EXIT
            if [ "$FORMAT" = deb ]; then
              dpkg-deb --extract "$state/package.deb" "$work"
              home=$work/usr/lib/skep
              mv "$home/packed" "$home/program"
              build=$(ls "$home/program")
              echo "$build" >"$home/program/current"
            else
              tar -C "$work" --no-same-owner -xzf "$state/package.tar.gz"
              home=$work/skep
            fi
            printf %s "$KEY" | "$home/bin/skepd" adopt check
            """;

    private final String name;
    private final SkepHost skep;
    private final ApiClient api;
    private final String unlockKey;
    private volatile AdoptionStage stage = AdoptionStage.NONE;
    private volatile String nodeId = "";
    private volatile @Nullable SkepPackage uploaded;

    /** Connects, and reads the host's adoption stage. */
    AdoptionHost(SshTarget target, HostConnector connector, String unlockKey) throws IOException {
        if (!(connector.connect(target, EngineKind.DOCKER) instanceof LinuxHost docker)) {
            throw new IOException("only a Linux host can become a Skep manager");
        }
        this.name = target.address();
        this.skep = (SkepHost) connector.connect(target, EngineKind.SKEP);
        // The docker CLI stays installed, and reaches whichever daemon owns the socket.
        this.api = docker.api();
        this.unlockKey = unlockKey;
        this.stage = AdoptionStage.parse(read("stage"));
        this.nodeId = read("node-id").strip();
    }

    String name() {
        return name;
    }

    ApiClient api() {
        return api;
    }

    AdoptionStage stage() {
        return stage;
    }

    /** Returns whether the switch from Docker to Skep has begun. */
    boolean isPastDocker() {
        return stage.compareTo(AdoptionStage.CONVERTING) >= 0;
    }

    String nodeId() {
        return nodeId;
    }

    /** Returns the swarm section of a running engine's info, and takes the node ID from it. */
    JsonView querySwarm() throws IOException {
        JsonView swarm = api.get("/info").at("Swarm");
        nodeId = swarm.text("NodeID");
        return swarm;
    }

    /**
     * Lists the findings that affect the host's adoption.
     *
     * @param keep whether the package stays on the host for {@link #install}
     */
    List<Finding> check(PackageSupply packages, boolean keep) throws IOException {
        HostFacts facts = skep.observe();
        skep.api().close();
        SkepPackage file = packages.choose(facts);
        if (file == null) {
            throw new IOException("there is no Skep package for "
                    + facts.machine().architecture() + "; name one from a release with --package");
        }
        String problem = file.glibcProblem(facts.machine().glibc());
        if (problem != null) {
            throw new IOException(problem);
        }
        skep.upload(file);
        uploaded = file;
        return findings(skep.shell()
                .run(
                        CHECK,
                        Map.of("FORMAT", file.format(), "KEEP", keep ? "yes" : "", "KEY", unlockKey),
                        STEP_TIMEOUT));
    }

    /** Installs the package of {@link #check}. The daemon does not start while Docker runs. */
    void install() throws IOException {
        HostFacts facts = skep.observe();
        SkepPackage file = Objects.requireNonNull(uploaded);
        if (facts.daemon().installation().interrupted()
                || !facts.daemon().installation().build().equals(file.build())) {
            skep.install(file, facts.machine().missingPackages());
        }
        skep.commit();
        skep.installReplicationPackages();
        write("node-id", nodeId);
    }

    /** Runs a step of {@code skepd adopt}, which may replace the engine behind {@link #api}. */
    List<Finding> run(String step) throws IOException {
        api.close();
        String output = skep.shell()
                .run(
                        "printf %s \"$KEY\" | skepd adopt \"$STEP\"\n",
                        Map.of("KEY", unlockKey, "STEP", step), STEP_TIMEOUT);
        stage = AdoptionStage.parse(read("stage"));
        return findings(output);
    }

    private static List<Finding> findings(String output) {
        return AdoptionFindings.decode(
                new String(output.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8));
    }

    /** Returns a JSON record, whose value is null if it does not exist. */
    JsonView readJson(String record) throws IOException {
        String text = read(record);
        return new JsonView(text.isEmpty() ? null : JsonTree.read(text.getBytes(StandardCharsets.ISO_8859_1)));
    }

    private String read(String record) throws IOException {
        return onRecord(record, "[ ! -e \"$FILE\" ] || cat \"$FILE\"\n", Map.of());
    }

    void write(String record, String text) throws IOException {
        var _ = onRecord(record, """
                install -d -m 700 "${FILE%/*}"
                printf %s "$TEXT" >"$FILE.new"
                sync "$FILE.new"
                mv "$FILE.new" "$FILE"
                sync "${FILE%/*}"
                """, Map.of("TEXT", text));
    }

    void delete(String record) throws IOException {
        var _ = onRecord(record, "rm -f \"$FILE\"\n", Map.of());
    }

    private String onRecord(String record, String script, Map<String, String> variables) throws IOException {
        Map<String, String> all = new HashMap<>(variables);
        all.put("FILE", AdoptionStage.DIRECTORY + "/" + record);
        return skep.shell().run(script, all, RECORD_TIMEOUT);
    }
}

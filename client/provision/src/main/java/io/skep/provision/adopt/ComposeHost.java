package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.common.adopt.AdoptionStage;
import io.skep.http.ApiClient;
import io.skep.http.JsonText;
import io.skep.provision.adopt.ComposeJournal.Phase;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.host.SkepHost;
import io.skep.provision.host.SkepPackage;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshProcess;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A host whose Docker is, or was until its adoption, in no swarm: its records and the steps of {@code skepd adopt}. */
public final class ComposeHost implements AutoCloseable {
    /** A step may copy large images. A lost connection is noticed by ssh. */
    private static final Duration STEP_TIMEOUT = Duration.ofHours(24);

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(30);
    private static final String JOURNAL = AdoptionStage.DIRECTORY + "/compose-journal";
    private static final String STEP_LOCK = "/run/skep-adoption-step.lock";

    /** A step outlives the run that has started it. */
    private static final String AFTER_EARLIER_STEPS = """
        (umask 077 && : >>"$STEP_LOCK")
        exec 9>>"$STEP_LOCK"
        flock -w 2 9 || { echo "@skep-notice waiting for the step of an interrupted run" >&2; flock 9; }
        """;

    private final SshTarget target;
    private final boolean local;
    private final SkepHost skep;
    private final LinuxHost docker;
    private String name;
    private ComposeJournal journal = ComposeJournal.NONE;
    private AdoptionStage stage = AdoptionStage.NONE;
    private @Nullable AdoptionLock lock;

    private ComposeHost(SshTarget target, boolean local, SkepHost skep, LinuxHost docker) {
        this.target = target;
        this.name = target.address();
        this.local = local;
        this.skep = skep;
        this.docker = docker;
    }

    /** Connects to a host. Returns null if it is in a swarm, or is no Linux host with a responding Docker Engine. */
    public static @Nullable ComposeHost find(SshTarget target, HostConnector connector) throws IOException {
        if (!(connector.connect(target, EngineKind.DOCKER) instanceof LinuxHost docker)) {
            return null;
        }
        ComposeHost host = new ComposeHost(
                target, connector.runsLocally(target), (SkepHost) connector.connect(target, EngineKind.SKEP), docker);
        return host.exists(JOURNAL) || host.isLeaving() || host.runsDockerAlone() ? host : null;
    }

    private boolean runsDockerAlone() {
        try (ApiClient api = docker.api()) {
            return !api.get("/version", QUERY_TIMEOUT).text("Platform", "Name").equals("Skep")
                    && SwarmFacts.read(api).state().equals("inactive");
        } catch (IOException _) {
            return false;
        }
    }

    /** Locks the host until {@link #close}, and reads its records. */
    public void open() throws IOException {
        lock = new AdoptionLock(shell());
        // After a boot, the host may be undoing the adoption by itself.
        var _ = run("while systemctl --quiet is-active skep-adoption.service; do sleep 1; done\n", Map.of(), "");

        journal = ComposeJournal.parse(read(JOURNAL).getBytes(StandardCharsets.UTF_8));
        stage = readStage();
        if (journal.isAccepted() && runsDockerAlone()) {
            journal = ComposeJournal.NONE;
        }
    }

    public SshTarget target() {
        return target;
    }

    public String name() {
        return name;
    }

    /** Gives the host the name that {@code apply} uses in its messages. */
    void listAs(InventoryHost entry) {
        name = entry.name();
    }

    /** Returns whether {@code skep cluster leave} was interrupted on the host. */
    public boolean isLeaving() throws IOException {
        return exists("/var/lib/skep-leave/journal.json");
    }

    /** Returns whether only {@code skep cluster leave} returns the host to Docker. */
    public boolean isAdopted() {
        return journal.isAccepted();
    }

    /** Returns whether an earlier run has stopped Docker's containers, and has neither finished nor begun an undo. */
    public boolean wasInterrupted() {
        return (journal.phase() == Phase.SWITCHING || journal.phase() == Phase.CHECKING)
                && (stage == AdoptionStage.CONVERTING || stage == AdoptionStage.CONVERTED);
    }

    /** Asks the host whether the stop of Docker's containers has begun. */
    boolean hasLeftDocker() throws IOException {
        return readStage().compareTo(AdoptionStage.CONVERTING) >= 0;
    }

    /** Returns whether Skep had replaced Docker when this run began. */
    boolean wasConverted() {
        return stage == AdoptionStage.CONVERTED;
    }

    private AdoptionStage readStage() throws IOException {
        return AdoptionStage.parse(read(AdoptionStage.DIRECTORY + "/stage"));
    }

    /** Returns whether nothing is left to do. */
    public boolean isFinished() {
        return journal.phase() == Phase.FINISHED;
    }

    boolean isUndoing() {
        return journal.phase() == Phase.UNDOING || (journal.phase() != Phase.NONE && stage == AdoptionStage.REVERTING);
    }

    SkepHost skep() {
        return skep;
    }

    LinuxHost docker() {
        return docker;
    }

    RootShell shell() {
        return skep.shell();
    }

    ComposeJournal journal() {
        return journal;
    }

    void store(ComposeJournal next) throws IOException {
        String text = JsonText.compact(next.json().fields());
        // A lost connection looks like the end of the input.
        var _ = run(
                """
        install -d -m 700 "${FILE%/*}"
        (umask 077 && cat >"$FILE.new")
        [ "$(wc -c <"$FILE.new")" -eq "$BYTES" ]
        sync "$FILE.new"
        mv "$FILE.new" "$FILE"
        sync "${FILE%/*}"
        """,
                Map.of("FILE", JOURNAL, "BYTES", Integer.toString(text.getBytes(StandardCharsets.UTF_8).length)), text);
        journal = next;
    }

    /** Ends an undo, which has restored the {@code daemon.json} from before {@code skep cluster} changed it. */
    void forget() throws IOException {
        var _ = run("""
        systemctl --quiet disable skepd.socket skepd.service 2>/dev/null || true
        rm -f /var/lib/skep-cluster/skepd.json /var/lib/skep-cluster/skepd.restart "$FILE"
        sync "${FILE%/*}"
        """, Map.of("FILE", JOURNAL), "");
        journal = ComposeJournal.NONE;
        stage = AdoptionStage.NONE;
    }

    /** Runs the host's check from a package that is not installed. */
    List<Finding> check(SkepPackage file, Map<String, ?> request) throws IOException {
        return AdoptionFindings.decode(run(
                AdoptionScripts.load("check"),
                Map.of(
                        "FORMAT",
                        file.format(),
                        "SHA256",
                        file.sha256(),
                        "BUILD",
                        file.build(),
                        "REQUEST",
                        JsonText.compact(request)),
                out -> Files.copy(file.path(), out)));
    }

    /** Runs a step, which may replace the engine behind the socket. */
    List<Finding> step(String step, Map<String, ?> request) throws IOException {
        closeApis();
        return AdoptionFindings.decode(run(
                "printf %s \"$REQUEST\" | skepd adopt \"$STEP\" 9>&-\n",
                Map.of("STEP", step, "REQUEST", JsonText.compact(request)), ""));
    }

    /** Returns the address from which the host sees the ssh connection, or an empty string. */
    String clientAddress() throws IOException {
        return local ? "" : shell().run("printf %s \"${1%% *}\"\n", Map.of(), QUERY_TIMEOUT);
    }

    private boolean exists(String file) throws IOException {
        return !shell().run("[ ! -e \"$FILE\" ] || echo yes\n", Map.of("FILE", file), QUERY_TIMEOUT)
                .isEmpty();
    }

    private String read(String file) throws IOException {
        return run("[ ! -e \"$FILE\" ] || cat \"$FILE\"\n", Map.of("FILE", file), "");
    }

    private String run(String script, Map<String, String> variables, String input) throws IOException {
        return run(script, variables, out -> out.write(input.getBytes(StandardCharsets.UTF_8)));
    }

    private String run(String script, Map<String, String> variables, SshProcess.Input input) throws IOException {
        Objects.requireNonNull(lock).require();
        Map<String, String> all = new HashMap<>(variables);
        all.put("STEP_LOCK", STEP_LOCK);
        String output = shell().run(AFTER_EARLIER_STEPS + script, all, input, STEP_TIMEOUT);
        return new String(output.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    private void closeApis() {
        skep.api().close();
        docker.api().close();
    }

    @Override
    public void close() {
        closeApis();
        if (lock != null) {
            lock.close();
        }
    }
}

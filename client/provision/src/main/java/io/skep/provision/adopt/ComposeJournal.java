package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import io.skep.http.JsonText;
import io.skep.provision.apply.NodeAdmission;
import io.skep.provision.inventory.InventoryHost.Role;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The client's record of one Compose host's adoption. It is stored on the host, so that any computer can continue.
 *
 * @param json contains secrets until the adoption is accepted
 */
record ComposeJournal(JsonView json) {
    /** Each phase is stored before its work begins. */
    enum Phase {
        NONE,
        /** The host may have no working skepd yet. */
        INSTALLING,
        /** Settings and images are being copied while Docker runs. */
        PREPARING,
        /** The apps are moving to Skep. */
        SWITCHING,
        /** The apps have been started under Skep, and are being checked. */
        CHECKING,
        /** The host stays with Skep, and the cluster file is being written and applied. */
        ACCEPTED,
        FINISHED,
        UNDOING
    }

    static final ComposeJournal NONE = new ComposeJournal(JsonView.EMPTY);

    static ComposeJournal parse(byte[] text) throws IOException {
        if (text.length == 0) {
            return NONE;
        }
        ComposeJournal journal = new ComposeJournal(JsonView.read(text));
        if (journal.phase() == Phase.NONE) {
            throw new IOException("the adoption's journal is from a newer Skep; upgrade this client");
        }
        return journal;
    }

    static ComposeJournal begin(String cluster, Role role) throws IOException {
        return NONE.with(Map.of("Cluster", cluster, "Role", role.text()));
    }

    /** Adds all that the steps after Docker's stop need. */
    ComposeJournal switching(
            ComposeHostPlan plan, NodeAdmission.Ticket ticket, List<AppProbe> responding, List<AppProbe> closed)
            throws IOException {
        return with(Map.of(
                        "Docker",
                        JsonView.read(plan.docker().toBytes()).fields(),
                        // A client of 0.6.0 would otherwise continue with stacks.
                        "Saved",
                        Map.of("kept", Map.of()),
                        "Ticket",
                        ticket.json(),
                        "Closed",
                        closed.stream().map(AppProbe::json).toList(),
                        "Ports",
                        responding.stream().map(AppProbe::json).toList()))
                .in(Phase.SWITCHING);
    }

    ComposeJournal accepted() throws IOException {
        return begin(cluster(), role()).in(Phase.ACCEPTED);
    }

    ComposeJournal in(Phase phase) throws IOException {
        return with(Map.of("Phase", phase.name()));
    }

    /** Parses the result, so that the first run sees the same values as one that resumes. */
    private ComposeJournal with(Map<String, ?> changes) throws IOException {
        Map<String, @Nullable Object> fields = json.fields();
        fields.putAll(changes);
        return new ComposeJournal(JsonView.read(JsonText.compact(fields).getBytes(StandardCharsets.UTF_8)));
    }

    Phase phase() {
        return Stream.of(Phase.values())
                .filter(phase -> phase.name().equals(json.text("Phase")))
                .findFirst()
                .orElse(Phase.NONE);
    }

    boolean isAccepted() {
        return phase() == Phase.ACCEPTED || phase() == Phase.FINISHED;
    }

    String cluster() {
        return json.text("Cluster");
    }

    Role role() {
        return json.text("Role").equals(Role.MANAGER.text()) ? Role.MANAGER : Role.WORKER;
    }

    DockerSnapshot docker() {
        return new DockerSnapshot(json.at("Docker"));
    }

    NodeAdmission.Ticket ticket() {
        return NodeAdmission.Ticket.read(json.at("Ticket"));
    }

    /** Returns the ports that responded under Docker. */
    List<AppProbe> ports() {
        return json.list("Ports").stream().map(AppProbe::read).toList();
    }

    /** Returns those of them that another host could not reach. */
    List<AppProbe> closedPorts() {
        return json.list("Closed").stream().map(AppProbe::read).toList();
    }

    /** Returns the stacks into which a run of 0.5.0 or 0.6.0 was turning the projects; null if Compose keeps them. */
    @Nullable
    ConvertedStacks stacks() throws IOException {
        return json.has("Saved", "projects") ? ConvertedStacks.read(json.at("Saved", "projects")) : null;
    }

    @Override
    public String toString() {
        return phase().name();
    }
}

package io.skep.control.data.ledger;

import static io.skep.common.text.ShellWords.quote;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.DataRecords;
import io.skep.control.model.NodeCapabilities;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/**
 * The message about a {@link DataChange}. It ends with the command that carries the data over, which works both before
 * and after the deployment.
 */
public final class DataAdvice {
    private final ClusterState state;
    private final DataChange change;
    private final DataPlace from;
    private final @Nullable Node node;
    private final String nodeName;

    private DataAdvice(ClusterState state, DataChange change) {
        this.state = state;
        this.change = change;
        this.from = change.from();
        this.node = state.nodes().get(change.nodeId());
        this.nodeName = node == null ? DataRecords.nodeName(state, change.earlier()) : DisplayFormat.name(node);
    }

    /** Returns the message. An old place that is a single {@code file} cannot be imported. */
    public static String message(ClusterState state, DataChange change, boolean file) {
        DataAdvice advice = new DataAdvice(state, change);
        return change.subject() + advice.effect() + ". " + advice.remedy(file);
    }

    private String effect() {
        DataPlace to = change.to();
        String left = from.title() + " on node " + nodeName;
        String service = change.earlier().getService();
        if (!service.equals(change.service())) {
            return "starts without the data that service " + service + " has in " + left;
        } else if (to == null) {
            return "leaves its data behind in " + left;
        }
        return change.returns()
                ? "returns to its earlier data in " + to.title() + ", and leaves what is in " + left
                : "changes to " + to.title() + ", and leaves its data behind in " + left;
    }

    private String remedy(boolean file) {
        DataPlace to = change.to();
        if (to == null) {
            return "To keep using the data, mount " + from.title() + " there again";
        }
        String purpose = change.isOfOtherStack()
                ? "If stack " + change.earlier().getStack() + " is this project's earlier name"
                : !change.earlier().getService().equals(change.service())
                        ? "If that is this service's earlier name"
                        : change.returns() ? "To use that instead" : "To carry the data over";
        VolumeRecord volume = state.volumes().get(from.source());
        if (to.isHostPath() && volume != null && volume.containsLabels(SkepLabel.FILES.key())) {
            purpose = "With a relative source, skep stack deploy returns to that volume. " + purpose;
        }
        return purpose + ", " + steps(to, file, volume);
    }

    private String steps(DataPlace to, boolean file, @Nullable VolumeRecord volume) {
        boolean volumes = !from.isHostPath() && !to.isHostPath();
        boolean shared = volume != null && volume.getKind() == VolumeRecord.Kind.SHARED;
        String byHand = "stop the service, and copy the files on node " + nodeName;
        if (from.isHostPath() && to.isHostPath() && !change.stillUsed()) {
            String parent = to.source().substring(0, Math.max(1, to.source().lastIndexOf('/')));
            return "stop the service, and deploy again after running this as root on node " + nodeName + ": mkdir -p "
                    + quote(parent) + " && mv --backup=numbered -T " + quote(from.source()) + " " + quote(to.source());
        } else if (shared || change.earlier().getPerNode()) {
            return byHand + (shared ? "" : " and on each other node of its tasks");
        } else if (node == null || !NodeCapabilities.isSkep(node)) {
            return byHand + (to.isHostPath() ? "" : "; then run: skep volume adopt " + quote(to.source()) + onNode());
        } else if (volumes && from.subpath().equals(to.subpath()) && !change.stillUsed()) {
            return "run: " + removeOldStack() + "skep volume rename " + quote(from.source()) + " " + quote(to.source());
        } else if (from.isHostPath() && !file && to.isWholeVolume()) {
            return stopAnd("skep volume import " + quote(to.source()) + " " + quote(from.source()) + onNode());
        } else if (from.isWholeVolume() && to.isHostPath()) {
            return stopAnd(export(quote(to.source())) + " --replace");
        } else if (from.isWholeVolume() && to.isWholeVolume()) {
            String copy = quote("/var/tmp/" + from.source() + ".copy");
            return stopAnd(export(copy) + " && skep volume import " + quote(to.source()) + " " + copy + onNode());
        }
        return byHand + ", where skep volume export and import reach a volume's files";
    }

    private String removeOldStack() {
        return change.isOfOtherStack() && DataRecords.isActive(change.earlier())
                ? "skep stack rm " + quote(change.earlier().getStack()) + " && "
                : "";
    }

    private String export(String directory) {
        return "skep volume export " + quote(from.source()) + " " + directory + onNode();
    }

    private String onNode() {
        return " --node " + quote(nodeName);
    }

    /** A service may not exist when the command runs, so a failure to stop it must not end the command. */
    private String stopAnd(String command) {
        String earlier = change.earlier().getService();
        boolean both = !earlier.equals(change.service()) && DataRecords.isActive(change.earlier());
        return "deploy again after running: skep service scale " + quote(change.service() + "=0")
                + (both ? " " + quote(earlier + "=0") : "") + "; " + command;
    }
}

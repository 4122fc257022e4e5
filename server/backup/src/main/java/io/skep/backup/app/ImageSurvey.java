package io.skep.backup.app;

import io.skep.apitypes.backup.AppBackupCalls;
import io.skep.control.model.ImageCopies;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.RegistryNames;
import io.skep.wire.AppBackup;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Which node can supply each image of some services, and which of them a registry has. */
public final class ImageSurvey {
    private static final int TASK_NODES_MAX = 3;
    private static final Pattern DIGEST = Pattern.compile("sha256:[0-9a-f]{64}");
    private static final Pattern OF_CLUSTER =
            Pattern.compile("(?:localhost|127\\.0\\.0\\.1):[0-9]+/([^:@]+)(?::[^@]+)??[:@](sha256:.*|[^:@]+)");

    private final ClusterState state;
    private final Set<String> pullable = new HashSet<>();
    private final Map<String, Copy> copies = new HashMap<>();

    record Copy(Node node, AppBackup.Image image) {}

    /** Asks the managers, and the nodes of the services' tasks, which have their logins already. */
    ImageSurvey(ClusterState state, List<Service> services, AppNodes nodes) throws InterruptedException {
        this.state = state;
        List<Node> managers =
                state.nodes().values().stream().filter(ImageSurvey::isManager).toList();
        Set<AppNodes.Lookup> lookups = new LinkedHashSet<>();
        for (Service service : services) {
            String reference = reference(service);
            if (isInClusterRegistry(state, reference)) {
                pullable.add(reference);
                continue;
            }
            var question = new AppBackupCalls.ImageQuestion(
                    reference,
                    service.getSpec().getTask().getContainer().getPullOptions().getRegistryAuth());
            Stream<Node> users = state.tasksOfService(service.getId()).stream()
                    .filter(task -> task.getSpec()
                            .getContainer()
                            .getPullOptions()
                            .getRegistryAuth()
                            .equals(question.registryAuth()))
                    .sorted(Comparator.comparing(TaskStates::createdAt).reversed())
                    .flatMap(task -> Stream.ofNullable(state.nodes().get(task.getNodeId())))
                    .filter(ImageSurvey::canAnswer)
                    .distinct()
                    .limit(TASK_NODES_MAX);
            Stream.concat(users, managers.stream().filter(ImageSurvey::canAnswer))
                    .forEach(node -> lookups.add(new AppNodes.Lookup(node, question)));
        }
        Map<AppNodes.Lookup, AppBackupCalls.ImageAnswer> answers = nodes.findImages(List.copyOf(lookups));
        for (AppNodes.Lookup lookup : lookups) {
            AppBackupCalls.ImageAnswer answer = answers.get(lookup);
            if (answer != null) {
                add(lookup.node(), lookup.question().reference(), answer);
            }
        }
    }

    /** A restore puts the image on a manager, whose copy decides what all nodes run. So not every worker's counts. */
    private void add(Node node, String reference, AppBackupCalls.ImageAnswer answer) {
        boolean counts = isManager(node)
                || (reference.contains("@")
                        ? reference.endsWith("@" + answer.digest())
                        : ImageCopies.isTrustedWorker(state, node));
        if (answer.pullable()) {
            pullable.add(reference);
        }
        if (counts && DIGEST.matcher(answer.digest()).matches()) {
            AppBackup.Image image = AppBackup.Image.newBuilder()
                    .setReference(reference)
                    .setDigest(answer.digest())
                    .setTagged(answer.tagged() && isManager(node))
                    .build();
            // The first is the version that the newest task's node has.
            copies.merge(
                    reference,
                    new Copy(node, image),
                    (first, next) -> next.image().getTagged()
                                    && next.image()
                                            .getDigest()
                                            .equals(first.image().getDigest())
                            ? next
                            : first);
        }
    }

    public static boolean isInClusterRegistry(ClusterState state, String reference) {
        Matcher name = OF_CLUSTER.matcher(reference);
        return name.matches() && state.registryImages().get(RegistryNames.of(name.group(1), name.group(2))) != null;
    }

    private static boolean isManager(Node node) {
        return node.getRole() == NodeRole.MANAGER;
    }

    public static boolean canAnswer(Node node) {
        return Nodes.isReady(node) && NodeCapabilities.isSkep(node);
    }

    public static String reference(Service service) {
        return service.getSpec().getTask().getContainer().getImage();
    }

    boolean isPullable(String reference) {
        return pullable.contains(reference);
    }

    Optional<Copy> copy(String reference) {
        return Optional.ofNullable(copies.get(reference));
    }
}

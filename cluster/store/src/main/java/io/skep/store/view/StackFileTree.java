package io.skep.store.view;

import io.skep.common.files.ShippedFiles;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Config;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** A shipped file tree of a stack. The static methods find those that a cluster state refers to. */
public record StackFileTree(String stack, String digest) {

    private static final Comparator<StackFileTree> ORDER =
            Comparator.comparing(StackFileTree::stack).thenComparing(StackFileTree::digest);

    /** Returns all trees that the managers must keep. Reads all tasks. */
    public static Set<StackFileTree> of(ClusterState state) {
        Set<StackFileTree> trees = ofSpecs(state);
        trees.addAll(ofTasks(state.tasks().values()));
        return trees;
    }

    /**
     * Returns the trees of the services, of their previous specs, of safe updates and of the stacks' rollback records.
     */
    public static Set<StackFileTree> ofSpecs(ClusterState state) {
        Set<StackFileTree> trees = new TreeSet<>(ORDER);
        for (Service service : state.services().values()) {
            for (ServiceSpec spec : List.of(service.getSpec(), service.getPreviousSpec())) {
                addMounted(trees, spec.getAnnotations(), spec.getTask());
            }
        }
        for (StackUpdate update : state.stackUpdates().values()) {
            update.getRequest()
                    .getServicesList()
                    .forEach(spec -> addMounted(trees, spec.getAnnotations(), spec.getTask()));
            update.getPreviousList().stream()
                    .map(Service::getSpec)
                    .forEach(spec -> addMounted(trees, spec.getAnnotations(), spec.getTask()));
        }
        for (Config config : state.configs().values()) {
            Annotations annotations = config.getSpec().getAnnotations();
            for (String digest : annotations
                    .getLabelsOrDefault(SkepLabel.FILES_KEEP.key(), "")
                    .split(",", -1)) {
                add(trees, annotations, digest);
            }
        }
        return trees;
    }

    /** Returns the trees that every new task of a service needs. A seed is needed only once. */
    public static Set<StackFileTree> required(ClusterState state) {
        Set<StackFileTree> trees = new TreeSet<>(ORDER);
        for (Service service : state.services().values()) {
            trees.addAll(required(
                    service.getSpec().getAnnotations(), service.getSpec().getTask()));
        }
        return trees;
    }

    /** Returns those of one service. */
    public static Set<StackFileTree> required(Annotations service, TaskSpec task) {
        Set<StackFileTree> trees = new TreeSet<>(ORDER);
        for (Mount mount : task.getContainer().getMountsList()) {
            add(trees, service, mount.getVolumeOptions().getLabelsOrDefault(SkepLabel.FILES.key(), ""));
        }
        return trees;
    }

    /** Returns those of the services that a node has to be ready to start. */
    public static Set<StackFileTree> ofStandby(ClusterState state, String nodeId) {
        Set<StackFileTree> trees = new TreeSet<>(ORDER);
        Stream.ofNullable(state.nodes().get(nodeId))
                .flatMap(node -> node.getStandbyDutiesList().stream())
                .flatMap(duty -> Stream.ofNullable(state.services().get(duty.getServiceId())))
                .map(Service::getSpec)
                .forEach(spec -> trees.addAll(required(spec.getAnnotations(), spec.getTask())));
        return trees;
    }

    /** Returns the trees of the tasks that have not ended. */
    public static Set<StackFileTree> ofTasks(Collection<Task> tasks) {
        Set<StackFileTree> trees = new TreeSet<>(ORDER);
        for (Task task : tasks) {
            if (task.getStatus().getStateValue() <= TaskState.RUNNING_VALUE) {
                addMounted(trees, task.getServiceAnnotations(), task.getSpec());
            }
        }
        return trees;
    }

    /** Returns the names of the trees' stacks, for a message. */
    public static String stacks(Collection<StackFileTree> trees) {
        List<String> names =
                trees.stream().map(StackFileTree::stack).distinct().sorted().toList();
        return (names.size() == 1 ? "stack " : "stacks ") + String.join(", ", names);
    }

    private static void addMounted(Set<StackFileTree> trees, Annotations service, TaskSpec task) {
        for (Mount mount : task.getContainer().getMountsList()) {
            ShippedFiles.trees(mount.getVolumeOptions().getLabelsMap()).forEach(digest -> add(trees, service, digest));
        }
    }

    private static void add(Set<StackFileTree> trees, Annotations owner, String digest) {
        String stack = owner.getLabelsOrDefault(StackLabels.NAMESPACE, "");
        if (!stack.isEmpty() && ShippedFiles.isDigest(digest)) {
            trees.add(new StackFileTree(stack, digest));
        }
    }
}

package io.skep.control.service.scheduler;

import io.skep.control.model.Constraint;
import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.WindowsLimit;
import io.skep.wire.GenericResource;
import io.skep.wire.HostOptions;
import io.skep.wire.Mount;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.Placement;
import io.skep.wire.PlacementPreference;
import io.skep.wire.Platform;
import io.skep.wire.PluginDescription;
import io.skep.wire.Resources;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A task's node requirements that do not depend on other tasks, and its spread preferences. Many services share one,
 * and the result for a node changes only when the node itself does.
 *
 * @param logPlugin the log driver, or null if every node supports it
 * @param generics the kinds of generic resource that a node must have
 * @param reserves whether the task reserves CPU or memory
 * @param levels the labels to spread tasks over, outermost first
 * @param features the spec fields that Docker Engines would ignore
 * @param hostOptions the devices and other options that only Skep nodes provide
 * @param windowsLimits what keeps the task off Windows nodes
 */
public record NodeRequirement(
        List<Constraint> constraints,
        List<Platform> platforms,
        List<Plugin> plugins,
        @Nullable Plugin logPlugin,
        List<String> generics,
        boolean reserves,
        List<String> levels,
        List<TaskFeature> features,
        HostOptions hostOptions,
        List<WindowsLimit> windowsLimits) {
    /** An engine plugin. */
    public record Plugin(String type, String name) {}

    static NodeRequirement of(Task task) {
        Placement placement = task.getSpec().getPlacement();
        Resources reserved = task.getSpec().getResources().getReservations();
        String logDriver = task.getLogDriver().getName();
        return new NodeRequirement(
                Constraints.of(placement),
                placement.getPlatformsList(),
                plugins(task),
                logDriver.isEmpty() || logDriver.equals("none") ? null : new Plugin("Log", logDriver),
                generics(reserved),
                reserved.getNanoCpus() > 0 || reserved.getMemoryBytes() > 0,
                levels(placement),
                TaskFeature.usedBy(task),
                task.getSpec().getContainer().getHostOptions(),
                WindowsLimit.of(
                        task.getSpec(),
                        task.getNetworksList().stream()
                                .map(attachment -> attachment.getNetwork().getSpec())
                                .toList()));
    }

    private static List<Plugin> plugins(Task task) {
        List<Plugin> plugins = new ArrayList<>();
        for (Mount mount : task.getSpec().getContainer().getMountsList()) {
            String driver = mount.getVolumeOptions().getDriverConfig().getName();
            if (mount.getType() == Mount.Type.VOLUME && !driver.isEmpty() && !driver.equals("local")) {
                plugins.add(new Plugin("Volume", driver));
            }
        }
        for (NetworkAttachment attachment : task.getNetworksList()) {
            String driver = attachment.getNetwork().getDriverState().getName();
            if (!driver.isEmpty()) {
                plugins.add(new Plugin("Network", driver));
            }
        }
        return plugins.isEmpty() ? List.of() : plugins;
    }

    private static List<String> generics(Resources reserved) {
        if (reserved.getGenericCount() == 0) {
            return List.of();
        }
        List<String> kinds = new ArrayList<>();
        for (GenericResource resource : reserved.getGenericList()) {
            if (resource.hasNamedResourceSpec()) {
                kinds.add(resource.getNamedResourceSpec().getKind());
            } else if (resource.getDiscreteResourceSpec().getValue() > 0) {
                kinds.add(resource.getDiscreteResourceSpec().getKind());
            }
        }
        return kinds;
    }

    /** Returns the label keys of the spread preferences, ignoring descriptors that are not labels. */
    private static List<String> levels(Placement placement) {
        if (placement.getPreferencesCount() == 0) {
            return List.of();
        }
        List<String> levels = new ArrayList<>();
        for (PlacementPreference preference : placement.getPreferencesList()) {
            String descriptor = preference.getSpread().getSpreadDescriptor();
            if (Constraint.label(descriptor, Node.getDefaultInstance()) != null) {
                levels.add(descriptor);
            }
        }
        return levels;
    }

    /** Returns whether the node could take such a task if nothing else ran there. */
    boolean isMetBy(NodeLoad load) {
        Node node = load.node();
        return node != null
                && load.isAvailable()
                && ownsGenerics(node)
                && missingPlugin(node) == null
                && !exceedsWindows(node)
                && missingFeature(node) == null
                && HostOptionSupport.understands(hostOptions, node)
                && HostOptionSupport.hasDevices(hostOptions, node)
                && Constraints.match(constraints, node)
                && PlatformMatcher.match(platforms, node.getDescription().getPlatform());
    }

    boolean exceedsWindows(Node node) {
        return !windowsLimits.isEmpty() && NodeCapabilities.isWindows(node);
    }

    /** Returns a feature that the node's Docker Engine lacks, or null. */
    @Nullable
    public TaskFeature missingFeature(Node node) {
        for (TaskFeature feature : features) {
            if (!feature.isSupportedBy(node)) {
                return feature;
            }
        }
        return null;
    }

    private boolean ownsGenerics(Node node) {
        for (String kind : generics) {
            boolean found = false;
            for (GenericResource owned : node.getDescription().getResources().getGenericList()) {
                found |= owned.hasNamedResourceSpec()
                        ? owned.getNamedResourceSpec().getKind().equals(kind)
                        : owned.getDiscreteResourceSpec().getKind().equals(kind);
            }
            if (!found) {
                return false;
            }
        }
        return true;
    }

    /** Returns a plugin that the engine lacks, or null. A node without an engine description is assumed to have all. */
    @Nullable
    public Plugin missingPlugin(Node node) {
        if ((plugins.isEmpty() && logPlugin == null) || !node.getDescription().hasEngine()) {
            return null;
        }
        List<PluginDescription> installed = node.getDescription().getEngine().getPluginsList();
        for (Plugin plugin : plugins) {
            if (!has(installed, plugin)) {
                return plugin;
            }
        }
        boolean tellsLogDrivers =
                installed.stream().anyMatch(plugin -> plugin.getType().equals("Log"));
        return logPlugin == null || !tellsLogDrivers || has(installed, logPlugin) ? null : logPlugin;
    }

    private static boolean has(List<PluginDescription> installed, Plugin wanted) {
        for (PluginDescription plugin : installed) {
            if (plugin.getType().equals(wanted.type())
                    && (plugin.getName().equals(wanted.name())
                            || plugin.getName().equals(wanted.name() + ":latest"))) {
                return true;
            }
        }
        return false;
    }
}

package io.skep.compose.commit;

import io.skep.common.image.CpuArchitecture;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The platforms of the cluster's Linux nodes.
 *
 * @param buildable those that have a Skep node that can run a build now
 */
record NodePlatforms(List<String> all, List<String> buildable) {
    static NodePlatforms of(List<JsonView> nodes) {
        Set<String> all = new TreeSet<>();
        Set<String> buildable = new TreeSet<>();
        for (JsonView node : nodes) {
            if (!node.text("Description", "Platform", "OS").equals("linux")) {
                continue;
            }
            CpuArchitecture cpu = CpuArchitecture.ofSwarm(node.text("Description", "Platform", "Architecture"));
            String platform = "linux/" + cpu.name() + (cpu.variant().isEmpty() ? "" : "/" + cpu.variant());
            all.add(platform);
            if (node.text("Status", "State").equals("ready")
                    && (node.text("Spec", "Availability").equals("active") || node.flag("ManagerStatus", "Leader"))
                    && node.has("Description", "Engine", "Labels", SkepLabel.VERSION.key())) {
                buildable.add(platform);
            }
        }
        return new NodePlatforms(List.copyOf(all), List.copyOf(buildable));
    }
}

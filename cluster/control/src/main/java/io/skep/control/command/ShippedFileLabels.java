package io.skep.control.command;

import io.skep.common.files.ShippedFiles;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.InvalidLabel;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.Map;

/** Validates the labels of {@link ShippedFiles} on a service's mounts. */
final class ShippedFileLabels {
    private ShippedFileLabels() {}

    static void check(ServiceSpec spec) {
        for (Mount mount : spec.getTask().getContainer().getMountsList()) {
            Map<String, String> labels = mount.getVolumeOptions().getLabelsMap();
            String tree = labels.get(SkepLabel.FILES.key());
            if (tree == null) {
                continue;
            }
            for (SkepLabel label : ShippedFiles.TREE_LABELS) {
                String value = labels.getOrDefault(label.key(), tree);
                if (!ShippedFiles.isDigest(value)) {
                    throw InvalidLabel.of(label.key(), value, "expected a digest that skep stack deploy has set");
                }
            }
            for (SkepLabel label : List.of(SkepLabel.FILES_OVERWRITE, SkepLabel.FILES_REVISION)) {
                String counter = labels.getOrDefault(label.key(), "0");
                if (!counter.matches("[0-9]{1,18}")) {
                    throw InvalidLabel.of(label.key(), counter, "expected a number");
                }
            }
            if (!spec.getAnnotations().containsLabels(StackLabels.NAMESPACE)) {
                throw InvalidLabel.of(
                        SkepLabel.FILES.key(), tree, "shipped files belong to a stack, and the service is in none");
            }
        }
    }
}

package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Finds the project's files of which a deployed service has a copy with other content. It changes nothing. */
public final class EditedFiles {
    private EditedFiles() {}

    /** Returns whether a service may have such a copy, without reading the project. */
    public static boolean arePossible(JsonView deployed) {
        return !deployed.list(SpecEdits.TASK, SpecEdits.CONTAINER, "Configs").isEmpty()
                || mounts(deployed).stream().anyMatch(mount -> !files(mount).isEmpty());
    }

    /** Returns their paths in the project. A writable volume does not count, as its files may be the newer ones. */
    public static Set<String> find(StackApi api, StackModel stack, JsonView deployed, ShippingOptions options)
            throws IOException {
        Set<String> edited = new TreeSet<>();
        StackModel own = ServiceSelection.only(stack, Set.of(deployed.text("Name")));
        for (StackModel.Service service : own.services()) {
            JsonView wanted = new JsonView(service.spec());
            for (Shipment shipment : own.shipments()) {
                if (shipment.kind() != Shipment.Kind.WRITABLE && isEdited(shipment, wanted, deployed, options)) {
                    edited.add(shipment.path());
                }
            }
        }
        for (StackModel.Data config : own.data()) {
            // The origin is the source of a bind mount, or the declaration of a config.
            String path = config.origin().get("file").or(config.origin()).text();
            if (config.kind() == StackModel.DataKind.CONFIG && !config.external() && !path.isEmpty()) {
                JsonView stored =
                        api.find(DataPlanner.path(config.kind(), config.name())).at("Spec");
                if (stored.has("Data")
                        && !stored.text("Data").equals(config.spec().get("Data"))) {
                    edited.add(path);
                }
            }
        }
        return edited;
    }

    private static boolean isEdited(Shipment shipment, JsonView wanted, JsonView deployed, ShippingOptions options)
            throws IOException {
        List<String> targets = mounts(wanted).stream()
                .filter(mount -> files(mount).equals(shipment.key()))
                .map(mount -> mount.text("Target"))
                .toList();
        ShipmentReader reader = ShipmentReader.open(shipment, options);
        String digest = reader.read(_ -> true).digest();
        reader.cache().save();
        return mounts(deployed).stream()
                .filter(mount -> targets.contains(mount.text("Target")))
                .map(EditedFiles::files)
                .anyMatch(shipped -> !shipped.isEmpty() && !shipped.equals(digest));
    }

    private static List<JsonView> mounts(JsonView spec) {
        return spec.list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts");
    }

    private static String files(JsonView mount) {
        return mount.text("VolumeOptions", "Labels", SkepLabel.FILES.key());
    }
}

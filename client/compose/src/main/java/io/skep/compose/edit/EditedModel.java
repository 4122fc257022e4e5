package io.skep.compose.edit;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackModel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reduces an edited stack to the services that the edit changes, each merged with its deployed spec. */
final class EditedModel {
    private final @Nullable StackModel before;
    private final StackModel after;
    private final DeployedStack deployed;
    private final EditedShipments shipments;
    private final LastRun lastRun;
    private final Map<String, StackModel.Service> earlier = new HashMap<>();
    private final Map<String, ServiceImage> keptImages = new HashMap<>();

    /** @param before null to make the whole stack match the edited files */
    EditedModel(
            @Nullable StackModel before,
            StackModel after,
            DeployedStack deployed,
            EditedShipments shipments,
            LastRun lastRun) {
        this.lastRun = lastRun;
        this.before = before;
        this.after = after;
        this.deployed = deployed;
        this.shipments = shipments;
        if (before != null) {
            before.services().forEach(service -> earlier.put(service.name(), service));
        }
    }

    /** Returns the model to plan with pruning. The networks are those of the cluster, as the API lists them. */
    StackModel build(List<JsonView> networks) throws IOException {
        Map<String, StackModel.Data> data = editedData();
        List<Shipment> unedited = after.shipments().stream()
                .filter(shipment -> !shipments.isEdited(shipment))
                .toList();
        List<StackModel.Service> services = new ArrayList<>();
        for (StackModel.Service service : after.services()) {
            Map<String, Object> spec = shipments.withDeployedVersions(service, unedited);
            StackModel.Service old = earlier.get(service.name());
            JsonView last = lastRun.of(service.name()).orElse(null);
            JsonView current = deployed.specs().getOrDefault(service.name(), last);
            if (before != null && old != null) {
                JsonView base = parsed(shipments.withDeployedVersions(old, before.shipments()));
                if (deployed.specs().isEmpty()) {
                    spec = last == null ? spec : SpecMerge.merge(base, parsed(spec), LastRun.appliedTo(base, last));
                } else if (base.equals(parsed(spec))
                        && old.image().equals(service.image())
                        && references(service).noneMatch(used -> data.containsKey(key(used)))) {
                    continue;
                } else if (current != null) {
                    spec = SpecMerge.merge(base, parsed(spec), asConverted(current, base, networks));
                }
            }
            if (current != null && keepsImage(old, service, current)) {
                keptImages.put(service.name(), ServiceImage.of(current));
            }
            services.add(new StackModel.Service(service.name(), service.origin(), spec, service.build()));
        }
        services.stream().flatMap(EditedModel::references).forEach(used -> data.putIfAbsent(key(used), used));
        return complete(services, List.copyOf(data.values()));
    }

    /** Returns the images that stay, by the name of their service, after {@link #build}. */
    Map<String, ServiceImage> keptImages() {
        return keptImages;
    }

    private StackModel complete(List<StackModel.Service> services, List<StackModel.Data> data) throws IOException {
        Set<String> changed = services.stream().map(StackModel.Service::name).collect(Collectors.toSet());
        Set<String> untouched =
                new HashSet<>(before == null ? Set.of() : deployed.specs().keySet());
        untouched.removeAll(earlier.keySet());
        untouched.addAll(after.inactiveServices());
        after.services().forEach(service -> untouched.add(service.name()));
        untouched.removeAll(changed);
        StackModel.Local local = new StackModel.Local(false, List.of(), null);
        StackModel used = ServiceSelection.only(
                new StackModel(
                        after.name(),
                        after.origin(),
                        after.networks(),
                        data,
                        services,
                        untouched,
                        after.shipments(),
                        local),
                changed);
        List<Shipment> staged = new ArrayList<>();
        for (Shipment shipment : used.shipments()) {
            staged.add(shipments.stage(shipment));
        }
        // The planner explains that the settings of a network cannot change.
        List<StackModel.Network> networks = after.networks().stream()
                .filter(network -> used.networks().contains(network)
                        || before == null
                        || before.networks().stream()
                                .noneMatch(old -> old.spec().equals(network.spec())))
                .toList();
        return new StackModel(after.name(), after.origin(), networks, data, services, untouched, staged, local);
    }

    private static boolean keepsImage(StackModel.@Nullable Service old, StackModel.Service service, JsonView current) {
        return service.image().isEmpty()
                || (old != null && old.image().equals(service.image()))
                || UpdatedImages.withoutDigest(ServiceImage.of(current).reference())
                        .equals(ServiceImage.familiar(service.image()));
    }

    /** Returns the secrets and configs whose content or labels were edited. */
    private Map<String, StackModel.Data> editedData() {
        Map<String, StackModel.Data> data = new LinkedHashMap<>();
        after.data().stream()
                .filter(object -> !object.external() && !StoredProject.isPlaceholder(object))
                .forEach(object -> data.put(key(object), object));
        for (StackModel.Data old :
                before == null || deployed.specs().isEmpty() ? List.<StackModel.Data>of() : before.data()) {
            data.computeIfPresent(key(old), (_, object) -> object.spec().equals(old.spec()) ? null : object);
        }
        return data;
    }

    /** Returns the secrets and configs of a service as external ones, which a deployment leaves as they are. */
    private static Stream<StackModel.Data> references(StackModel.Service service) {
        return Stream.of(StackModel.DataKind.values())
                .flatMap(kind -> new JsonView(service.spec())
                        .list(TASK, CONTAINER, kind.field("s")).stream()
                                .map(reference -> new StackModel.Data(
                                        kind, reference.text(kind.field("Name")), service.origin(), true, Map.of())));
    }

    private static String key(StackModel.Data data) {
        return data.kind() + " " + data.name();
    }

    /** Returns a deployed spec with the names of its networks, and without what the planner and the API add. */
    private static JsonView asConverted(JsonView current, JsonView base, List<JsonView> networks) {
        List<Object> attachments = new ArrayList<>();
        for (JsonView attachment : current.list(TASK, "Networks")) {
            String target = attachment.text("Target");
            String name = networks.stream()
                    .filter(network -> network.text("Id").equals(target))
                    .map(network -> network.text("Name"))
                    .findFirst()
                    .orElse(target);
            attachments.add(SpecEdits.with(attachment.fields(), name, "Target"));
        }
        Map<String, Object> spec = SpecEdits.with(current.fields(), attachments, TASK, "Networks");
        if (base.list(TASK, "Placement", "Platforms").isEmpty()) {
            spec = SpecEdits.with(spec, List.of(), TASK, "Placement", "Platforms");
        }
        // As a setting of the file, this default would turn off the rollback of a failed deployment.
        if (current.text("UpdateConfig", "FailureAction").equals("pause")
                && base.text("UpdateConfig", "FailureAction").isEmpty()) {
            spec = SpecEdits.with(spec, "", "UpdateConfig", "FailureAction");
        }
        return new JsonView(spec);
    }

    private static JsonView parsed(Map<String, Object> spec) throws IOException {
        return JsonView.read(JsonText.compact(spec).getBytes(UTF_8));
    }
}

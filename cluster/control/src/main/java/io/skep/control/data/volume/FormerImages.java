package io.skep.control.data.volume;

import io.skep.common.image.UpdatedImages;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Remembers the images of removed services with their stack's data. That includes services without a mount, because an
 * app migrates the data of its database. Every method reads all data records.
 */
public final class FormerImages {
    private static final int SERVICES_MAX = 100;

    private FormerImages() {}

    public static void record(Transaction transaction, Service removed) {
        String name = DisplayFormat.serviceName(removed);
        // The image of the spec may never have started.
        String image = RecordedMounts.latestTasks(transaction.state(), removed.getId()).stream()
                .map(Task::getSpec)
                .findFirst()
                .orElse(removed.getSpec().getTask())
                .getContainer()
                .getImage();
        for (DataRecord data :
                dataOf(transaction.state(), StackUpdates.stackOf(removed)).toList()) {
            String known = data.getFormerImagesOrDefault(name, "");
            if (known.isEmpty() ? data.getFormerImagesCount() < SERVICES_MAX : !known.equals(image)) {
                transaction.put(
                        Kind.DATA, data.toBuilder().putFormerImages(name, image).build());
            }
        }
    }

    /** Returns the images with which a service was removed from the data that its stack still has. */
    public static Stream<String> of(ClusterState state, String stack, String service) {
        return images(dataOf(state, stack), service);
    }

    /**
     * Returns a warning, by service name, for each new service whose image is older than the data of these services.
     */
    public static Map<String, String> warnings(ClusterState state, List<Service> services) {
        Set<String> sources = services.stream()
                .flatMap(service -> DataMount.of(service, 1).stream())
                .map(DataMount::source)
                .collect(Collectors.toSet());
        Map<String, String> warnings = new TreeMap<>();
        for (Service service : services) {
            String name = DisplayFormat.serviceName(service);
            String image = service.getSpec().getTask().getContainer().getImage();
            if (state.services().byName(name) == null) {
                images(
                                dataOf(state, StackUpdates.stackOf(service))
                                        .filter(data -> sources.contains(data.getSource())),
                                name)
                        .filter(former -> UpdatedImages.isOlderVersion(image, former))
                        .map(UpdatedImages::withoutDigest)
                        .findFirst()
                        .ifPresent(former -> warnings.put(
                                name,
                                "service " + name + " last ran " + former + " on the stack's data, which the older "
                                        + UpdatedImages.withoutDigest(image) + " may not read; set the image to "
                                        + former + ", or restore a backup if you have one"));
            }
        }
        return warnings;
    }

    private static Stream<String> images(Stream<DataRecord> records, String service) {
        return records.flatMap(
                data -> Stream.ofNullable(data.getFormerImagesMap().get(service)));
    }

    private static Stream<DataRecord> dataOf(ClusterState state, String stack) {
        return state.dataRecords().values().stream()
                .filter(data -> data.getUsesList().stream()
                        .anyMatch(use -> use.getStack().equals(stack) && use.getState() == DataUse.State.CURRENT))
                .sorted(Comparator.comparing(DataRecord::getSource));
    }
}

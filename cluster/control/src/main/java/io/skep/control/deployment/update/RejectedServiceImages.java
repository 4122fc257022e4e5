package io.skep.control.deployment.update;

import io.skep.apitypes.app.AppRollback;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the images that an owner has rolled back away from their services, whoever deploys them again. Only a digest is
 * rejected, so the next image of the same tag is an ordinary update, which ends the rejection.
 */
public final class RejectedServiceImages {
    private static final int IMAGES_MAX = 8;

    private RejectedServiceImages() {}

    private static String image(ServiceSpec spec) {
        return spec.getTask().getContainer().getImage();
    }

    /** Notes in a rollback the images that it takes from its services, or that an automatic rollback has taken. */
    static void note(
            StackUpdate.Builder rollback,
            StackUpdate undone,
            Map<String, Service> present,
            Map<String, Service> target) {
        present.forEach((name, service) -> {
            Service former = target.get(name);
            Stream.of(image(service.getSpec()), undone.getNewImagesOrDefault(name, ""))
                    .filter(image -> former != null && replaces(image, former))
                    .findFirst()
                    .ifPresent(image -> rollback.putRejectedImages(name, image));
        });
    }

    private static boolean replaces(String image, Service service) {
        String digest = UpdatedImages.digest(image);
        return !digest.isEmpty() && !digest.equals(UpdatedImages.digest(image(service.getSpec())));
    }

    /** Rejects the images that a finished rollback has taken away. */
    static void record(Transaction transaction, StackUpdate.Builder rollback) {
        new TreeMap<>(rollback.getRejectedImagesMap()).forEach((name, image) -> {
            Service service = transaction.state().services().byName(name);
            if (service != null && !image(service.getSpec()).equals(image)) {
                transaction.put(
                        Kind.SERVICE,
                        service.toBuilder()
                                .clearRejectedImages()
                                .addAllRejectedImages(
                                        Stream.concat(Stream.of(image), service.getRejectedImagesList().stream())
                                                .distinct()
                                                .limit(IMAGES_MAX)
                                                .toList())
                                .build());
            }
        });
    }

    /** Returns a new spec for a service, with its present image in place of a rejected one. */
    public static ServiceSpec without(@Nullable Service service, ServiceSpec spec) {
        if (service == null
                || service.getRejectedImagesList().stream()
                        .map(UpdatedImages::digest)
                        .noneMatch(UpdatedImages.digest(image(spec))::equals)) {
            return spec;
        }
        ServiceSpec.Builder kept = spec.toBuilder();
        kept.getTaskBuilder().getContainerBuilder().setImage(image(service.getSpec()));
        return kept.build();
    }

    /** Returns the images that stay rejected when a service gets a spec. */
    public static List<String> after(Service service, ServiceSpec spec) {
        return replaces(image(spec), service) ? List.of() : service.getRejectedImagesList();
    }

    /** Takes the rejected images out of a deployment, and says so in its notes. */
    static void apply(ClusterState state, StackUpdate.Builder update) {
        for (int index = 0; index < update.getRequest().getServicesCount(); index++) {
            ServiceSpec wanted = update.getRequest().getServices(index);
            Service service = state.services().byName(wanted.getAnnotations().getName());
            ServiceSpec kept = without(service, wanted);
            if (service != null && !kept.equals(wanted)) {
                update.getRequestBuilder().setServices(index, kept);
                update.addNotes("Service " + DisplayFormat.serviceName(service) + " " + reason(service, image(wanted)));
            } else if (service != null && replaces(image(wanted), service)) {
                update.putNewImages(DisplayFormat.serviceName(service), image(wanted));
            }
        }
    }

    private static String reason(Service service, String rejected) {
        return "keeps " + UpdatedImages.shortName(image(service.getSpec())) + ", because you have rolled back "
                + UpdatedImages.shortName(rejected);
    }

    static String allow(Transaction transaction, String stack) {
        for (Service service : StackUpdates.services(transaction.state(), stack)) {
            if (service.getRejectedImagesCount() > 0) {
                transaction.put(
                        Kind.SERVICE, service.toBuilder().clearRejectedImages().build());
            }
        }
        return "";
    }

    /** Returns the changes that a stack refuses. */
    public static List<AppRollback.Change> of(ClusterState state, String stack) {
        return StackUpdates.services(state, stack).stream()
                .flatMap(service -> service.getRejectedImagesList().stream()
                        .map(rejected -> new AppRollback.Change(
                                DisplayFormat.serviceName(service),
                                UpdatedImages.shortName(image(service.getSpec())),
                                UpdatedImages.shortName(rejected))))
                .toList();
    }

    public static List<Finding> findings(ClusterState visible) {
        return visible.services().values().stream()
                .flatMap(service -> service.getRejectedImagesList().stream()
                        .map(rejected -> new Finding(
                                        FindingCode.IMAGE_ROLLED_BACK,
                                        Severity.NOTICE,
                                        new Finding.Subject(
                                                "service", service.getId(), DisplayFormat.serviceName(service)),
                                        "it " + reason(service, rejected),
                                        new Hint(
                                                "to try that image again, allow it",
                                                "skep app rollback "
                                                        + ShellWords.quote(
                                                                StackLabels.appName(StackUpdates.stackOf(service)))
                                                        + " --allow"))
                                .withKey(rejected)))
                .toList();
    }
}

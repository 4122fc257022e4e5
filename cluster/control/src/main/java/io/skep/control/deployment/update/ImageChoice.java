package io.skep.control.deployment.update;

import io.skep.apitypes.stack.KeptImages;
import io.skep.apitypes.stack.NodeImage;
import io.skep.common.image.UpdatedImages;
import io.skep.control.data.volume.FormerImages;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Chooses the image that {@code skep compose up} gives a service for a tag, without a registry.
 *
 * <p>As in Docker, a pull or a build moves the tag in a node's store. Deployments pull by digest and leave that tag
 * behind, so it counts only if it was set after the stack got its image. Otherwise it would undo an automatic update, a
 * {@code skep stack deploy} or a rollback.
 */
public final class ImageChoice {
    private final ClusterState state;
    private final String stack;
    private final List<Service> services;
    private final List<StackUpdate> history;
    private final List<NodeImage> tags;
    private final Instant now;

    /** @param since the service has had its image since this time at the latest */
    private record Deployed(Service service, Instant since) {}

    /** @param tags the images that the managers have under the wanted names */
    public ImageChoice(ClusterState state, String stack, List<NodeImage> tags, Instant now) {
        this.state = state;
        this.stack = stack;
        this.services = StackUpdates.services(state, stack);
        this.history = StackUpdates.history(state, stack);
        this.tags = tags;
        this.now = now;
    }

    public KeptImages.Image of(String service, String wanted) {
        NodeImage tag = tags.stream()
                .filter(each -> each.name().equals(wanted))
                .min(Comparator.comparingLong(NodeImage::ageMillis))
                .orElse(null);
        Deployed deployed = deployed(service, wanted).orElse(null);
        if (tag != null && (deployed == null || replaces(tag, deployed))) {
            String reference = wanted.contains("@") ? wanted : wanted + "@" + tag.digest();
            boolean doubtful = deployed == null && lastRanAnother(service, wanted, reference);
            return new KeptImages.Image(reference, tag.platforms(), tag.ageMillis() / 1000, doubtful);
        }
        // No registry has such an image, so it has to be built again once it is removed.
        if (deployed == null
                || (tag == null
                        && wanted.startsWith("localhost/")
                        && deployed.service().getDown())) {
            return KeptImages.Image.NONE;
        }
        return new KeptImages.Image(
                image(deployed.service()),
                deployed.service().getSpec().getTask().getPlacement().getPlatformsList().stream()
                        .map(platform -> platform.getOs() + "/" + platform.getArchitecture())
                        .toList(),
                Duration.between(deployed.since(), now).toSeconds(),
                false);
    }

    /** Each task of a service without a digest pulls the tag itself. */
    private boolean replaces(NodeImage tag, Deployed deployed) {
        return now.minusMillis(tag.ageMillis()).isAfter(deployed.since())
                && (image(deployed.service()).contains("@") || !tag.running());
    }

    /** Prefers the service's own image, then that of another service with the tag, then the last one in the history. */
    private Optional<Deployed> deployed(String name, String wanted) {
        Predicate<Service> pinned =
                service -> matches(image(service), wanted) && image(service).contains("@");
        return services.stream()
                .filter(service -> DisplayFormat.serviceName(service).equals(name) && matches(image(service), wanted))
                .map(this::current)
                .findFirst()
                .or(() ->
                        services.stream().filter(pinned).map(this::current).max(Comparator.comparing(Deployed::since)))
                .or(() -> history.reversed().stream()
                        .flatMap(update -> update.getPreviousList().stream()
                                .filter(pinned)
                                // A removed stack keeps the specs beside a copy, which are older than its data.
                                .filter(service -> state.services().byName(name) != null
                                        || !lastRanAnother(name, wanted, image(service)))
                                .map(service ->
                                        new Deployed(service, since(service, update.getNumber() - 1, start(update)))))
                        .findFirst());
    }

    /** Returns whether a service was removed while it ran another image of the tag on the stack's data. */
    private boolean lastRanAnother(String service, String wanted, String reference) {
        return FormerImages.of(state, stack, service)
                .anyMatch(former -> matches(former, wanted) && former.contains("@") && !former.equals(reference));
    }

    private Deployed current(Service service) {
        Instant changed = ProtoTimes.instant(
                service.hasPreviousSpec() || service.hasUpdateStatus() || service.hasJobStatus()
                        ? service.getMeta().getUpdatedAt()
                        : service.getMeta().getCreatedAt());
        Instant recorded =
                history.isEmpty() ? changed : since(service, history.getLast().getNumber(), changed);
        return new Deployed(service, recorded.isBefore(changed) ? recorded : changed);
    }

    /** Goes back from a deployment to the one that brought a service's image, or to a gap in the history. */
    private Instant since(Service service, long number, Instant otherwise) {
        Instant since = otherwise;
        long expected = number;
        for (StackUpdate update : history.reversed()) {
            if (update.getNumber() == expected) {
                since = start(update);
                if (brought(update, service)) {
                    break;
                }
                expected--;
            }
        }
        return since;
    }

    private static boolean brought(StackUpdate update, Service service) {
        String name = DisplayFormat.serviceName(service);
        boolean stays = update.getPhase() == StackUpdate.Phase.ROLLED_BACK
                ? update.getKeptServicesList().contains(name)
                : (update.getPhase() == StackUpdate.Phase.SUCCEEDED
                                ? update.getServicesList()
                                : update.getAppliedList())
                        .contains(name);
        return stays
                && update.getPreviousList().stream()
                        .noneMatch(
                                previous -> DisplayFormat.serviceName(previous).equals(name)
                                        && image(previous).equals(image(service)));
    }

    private static Instant start(StackUpdate update) {
        return ProtoTimes.instant(update.getMeta().getCreatedAt());
    }

    private static boolean matches(String image, String wanted) {
        return (wanted.contains("@") ? image : UpdatedImages.withoutDigest(image)).equals(wanted);
    }

    private static String image(Service service) {
        return service.getSpec().getTask().getContainer().getImage();
    }
}

package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.stack.ImageCalls;
import io.skep.apitypes.stack.NodeImage;
import io.skep.apitypes.stack.PrunedImages;
import io.skep.engine.Engine;
import io.skep.engine.record.ImageDeletion;
import io.skep.engine.record.ImageInspect;
import io.skep.engine.record.ImagePruneReport;
import io.skep.image.ImageFilter;
import io.skep.image.ImageQueries;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Function;

/** Serves the managers' requests about this node's images. */
public final class LocalImageEndpoints {
    private final EngineProvider engineProvider;

    public LocalImageEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add(ImageCalls.FIND, call -> find(call.bodyFromNode().names()));
        router.add(
                ImageCalls.PRUNE,
                call -> prune(pruneFilter(call.raw()), call.query().all()));
    }

    /** Parses the filters of a prune, and rejects invalid ones. */
    public static ImageFilter pruneFilter(Call call) {
        return ImageEndpoints.filter(call.filters("label", "label!", "until"));
    }

    public List<NodeImage> find(List<String> names) {
        Engine engine = engineProvider.engineOrNull();
        return engine == null
                ? List.of()
                : names.stream()
                        .flatMap(name ->
                                engine.images().queries().named(name).map(found -> describe(name, found)).stream())
                        .toList();
    }

    private static NodeImage describe(String name, ImageQueries.Named found) {
        ImageInspect image = found.image();
        return new NodeImage(
                name,
                image.getId(),
                image.getTarget().getDigest(),
                image.getOs() + "/" + image.getArchitecture()
                        + (image.getVariant().isEmpty() ? "" : "/" + image.getVariant()),
                found.platforms(),
                image.getSize(),
                image.getCreated(),
                Duration.between(found.named(), Instant.now()).toMillis(),
                found.running());
    }

    private PrunedImages prune(ImageFilter filter, boolean all) {
        try {
            ImagePruneReport report = engineProvider.engine().pruneUnneededImages(filter, all);
            return new PrunedImages(
                    "",
                    names(report, ImageDeletion::getUntagged),
                    names(report, ImageDeletion::getDeleted),
                    report.getSpaceReclaimed(),
                    "");
        } catch (IOException e) {
            throw new ApiException(503, "cannot tell which images are needed: " + e.getMessage());
        }
    }

    private static List<String> names(ImagePruneReport report, Function<ImageDeletion, String> field) {
        return report.getImagesDeletedList().stream()
                .map(field)
                .filter(name -> !name.isEmpty())
                .toList();
    }
}

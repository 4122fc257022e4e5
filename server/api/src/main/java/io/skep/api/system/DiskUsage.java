package io.skep.api.system;

import io.skep.api.engine.ContainerList;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.json.ContainerJson;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.common.ApiVersion;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.record.ImageSummary;
import io.skep.engine.record.Volume;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.ImageFilter;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** {@code GET /system/df}: lists of objects up to API 1.51, and totals for each type of object from 1.52 on. */
final class DiskUsage {
    private static final Set<String> TYPES = Set.of("container", "image", "volume", "build-cache");

    private DiskUsage() {}

    /** One object; its reclaimable bytes count only if it is not active. */
    private record Item(boolean active, long reclaimableBytes, Consumer<JsonOut> json) {}

    private record Usage(long totalBytes, List<Item> items) {
        static final Usage NOT_REQUESTED = new Usage(0, List.of());
    }

    static Reply report(Engine engine, Call call) {
        ApiVersion version = call.version();
        List<String> types = version.before(1, 42) ? List.of() : call.query().getOrDefault("type", List.of());
        for (String type : types) {
            if (!TYPES.contains(type)) {
                throw new ApiException(400, "unknown object type: " + type);
            }
        }
        Usage images = ifRequested(types, "image", () -> images(engine));
        Usage containers = ifRequested(types, "container", () -> containers(engine, version));
        Usage volumes = ifRequested(types, "volume", () -> volumes(engine));
        Usage buildCache = ifRequested(types, "build-cache", () -> buildCache(engine));
        boolean verbose = !version.before(1, 52) && call.flag("verbose");
        return Reply.json(JsonOut.object(out -> {
            // The API changelog removes these in 1.53, but Docker 29 still sends them.
            if (!verbose) {
                out.number("LayersSize", images.totalBytes());
                items(out, "Images", images);
                items(out, "Containers", containers);
                items(out, "Volumes", volumes);
                items(out, "BuildCache", buildCache);
            }
            if (!version.before(1, 52)) {
                totals(out, "ImageUsage", images, verbose);
                totals(out, "ContainerUsage", containers, verbose);
                totals(out, "VolumeUsage", volumes, verbose);
                totals(out, "BuildCacheUsage", buildCache, verbose);
            }
        }));
    }

    private static Usage ifRequested(List<String> types, String type, Supplier<Usage> usage) {
        return types.isEmpty() || types.contains(type) ? usage.get() : Usage.NOT_REQUESTED;
    }

    private static void items(JsonOut out, String name, Usage usage) {
        out.array(name, usage.items(), (element, item) -> item.json().accept(element));
    }

    private static void totals(JsonOut out, String name, Usage usage, boolean verbose) {
        out.object(name, totals -> {
            totals.numberOrOmit(
                    "ActiveCount", usage.items().stream().filter(Item::active).count());
            totals.numberOrOmit("TotalCount", usage.items().size());
            totals.numberOrOmit(
                    "Reclaimable",
                    usage.items().stream()
                            .filter(item -> !item.active())
                            .mapToLong(Item::reclaimableBytes)
                            .sum());
            totals.numberOrOmit("TotalSize", usage.totalBytes());
            if (verbose && !usage.items().isEmpty()) {
                items(totals, "Items", usage);
            }
        });
    }

    private static Usage images(Engine engine) {
        List<String> used = engine.containers().all().stream()
                .map(container -> container.record().getImageId())
                .toList();
        List<Item> items = new ArrayList<>();
        for (ImageSummary listed : engine.images().queries().list(ImageFilter.NONE, true, false)) {
            ImageSummary image = listed.toBuilder()
                    .setContainers(Collections.frequency(used, listed.getId()))
                    .build();
            items.add(new Item(
                    image.getContainers() > 0,
                    image.getSize() - image.getSharedSize(),
                    out -> out.fields(RecordJson.fields(image))));
        }
        return new Usage(engine.images().queries().layerBytes(), items);
    }

    private static Usage containers(Engine engine, ApiVersion version) {
        Instant now = Instant.now();
        List<Item> items = new ArrayList<>();
        for (Container container : engine.containers().listed()) {
            Container.Size size = container.size();
            items.add(new Item(
                    ContainerList.isUp(container.record()),
                    size.writableBytes(),
                    out -> ContainerJson.summary(out, container.record(), size, now, version)));
        }
        return sum(items);
    }

    private static Usage volumes(Engine engine) {
        List<Item> items = new ArrayList<>();
        for (Volume listed : engine.volumes().all()) {
            Volume volume = listed.toBuilder()
                    .setUsageData(engine.volumes().usage(listed.getName()))
                    .build();
            items.add(new Item(
                    volume.getUsageData().getRefCount() != 0,
                    // An unknown size is -1.
                    Math.max(0, volume.getUsageData().getSize()),
                    out -> out.fields(RecordJson.fields(volume))));
        }
        return sum(items);
    }

    private static Usage buildCache(Engine engine) {
        return sum(engine.buildCache().stream()
                .map(entry -> new Item(false, entry.sizeBytes(), out -> cacheEntry(out, entry)))
                .toList());
    }

    private static void cacheEntry(JsonOut out, BuildWorkspace.CacheRecord entry) {
        out.text("ID", entry.id());
        out.text("Type", entry.type());
        out.text("Description", entry.description());
        out.flag("InUse", false);
        out.flag("Shared", false);
        out.number("Size", entry.sizeBytes());
        out.time("CreatedAt", io.skep.common.Times.of(entry.created()));
        out.nullField("LastUsedAt");
        out.number("UsageCount", 0);
    }

    private static Usage sum(List<Item> items) {
        return new Usage(items.stream().mapToLong(Item::reclaimableBytes).sum(), items);
    }
}

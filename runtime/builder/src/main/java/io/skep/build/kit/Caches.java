package io.skep.build.kit;

import io.skep.build.Builder;
import io.skep.build.SharedSteps;
import io.skep.buildkit.control.CacheOption;
import io.skep.common.EngineException;
import io.skep.engine.Workbench;
import io.skep.image.Images;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Json;
import io.skep.image.oci.Platform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The external caches of a build: {@code --cache-from} and {@code --cache-to}. */
final class Caches {
    private static final String INLINE = "inline";
    private static final String REGISTRY = "registry";
    private static final String LOCAL = "local";
    private static final String IGNORE_ERROR = "ignore-error";
    private static final String MODE = "mode";

    /** The client itself applies {@code tag} and {@code reset}. A cache is always an image manifest. */
    private static final Set<String> EXPORT_OPTIONS =
            Set.of("ref", "dest", "tag", "reset", MODE, IGNORE_ERROR, "image-manifest", Exports.INSECURE);

    private final List<Cache> from = new ArrayList<>();
    private final List<Cache> to = new ArrayList<>();

    private record Cache(String type, OutputOptions options) {
        boolean takesAll() {
            return !type.equals(INLINE) && options.text(MODE).equals("max");
        }

        boolean ignoresErrors() {
            return options.flag(IGNORE_ERROR, false);
        }

        boolean isInsecure() {
            return options.flag(Exports.INSECURE, false);
        }

        String reference() {
            String name = options.text("ref");
            try {
                return Reference.parse(name).orLatest().canonical();
            } catch (IllegalArgumentException e) {
                throw EngineException.invalid("invalid registry cache reference: "
                        + (name.isEmpty() ? "ref is missing" : String.valueOf(e.getMessage()))
                        + "; expected an image name, as in ref=registry/app:cache");
            }
        }
    }

    /**
     * Reads what the client wants. An unsupported cache with {@code ignore-error=true} fails only its own step.
     *
     * @param imports as the option {@code cache-imports} has them, or empty
     * @throws EngineException when a type or an option is not supported
     */
    Caches(String imports, List<CacheOption> exports) {
        try {
            for (Json each :
                    imports.isEmpty() ? List.<Json>of() : Json.parseArray(imports.getBytes(StandardCharsets.UTF_8))) {
                String type = each.text("Type");
                from.add(new Cache(type, new OutputOptions("cache importer " + type, each.map("Attrs"))));
            }
        } catch (IOException e) {
            throw EngineException.invalid("failed to parse cache-imports: " + e.getMessage());
        }
        for (CacheOption each : exports) {
            to.add(new Cache(
                    each.getType(), new OutputOptions("cache exporter " + each.getType(), each.getAttrsMap())));
        }
        from.stream().filter(cache -> !cache.ignoresErrors()).forEach(Caches::checkImport);
        to.stream().filter(cache -> !cache.ignoresErrors()).forEach(Caches::checkExport);
        // The response carries one manifest, which the client enters in the index of each directory.
        if (to.stream()
                        .filter(cache -> cache.type().equals(LOCAL))
                        .map(cache -> List.of(cache.takesAll(), ImageWriter.Format.of(cache.options())))
                        .distinct()
                        .count()
                > 1) {
            throw EngineException.invalid("all caches of type=local must have the same mode and compression");
        }
    }

    private static void checkImport(Cache cache) {
        if (cache.type().equals(REGISTRY)) {
            var _ = cache.reference();
        } else if (!cache.type().equals(LOCAL)) {
            throw EngineException.invalid(
                    "cache importer \"" + cache.type() + "\" is not supported: use type=registry or type=local");
        }
    }

    private static void checkExport(Cache cache) {
        if (!Set.of(INLINE, REGISTRY, LOCAL).contains(cache.type())) {
            throw EngineException.invalid("cache exporter \"" + cache.type()
                    + "\" is not supported: use type=registry, type=local or type=inline");
        }
        OutputOptions options = cache.options();
        options.requireKnown(name -> EXPORT_OPTIONS.contains(name) || ImageWriter.Format.isOption(name));
        if (!Set.of("", "min", "max").contains(options.text(MODE))) {
            throw options.invalid(MODE, "expected min or max");
        }
        var _ = ImageWriter.Format.of(options);
        if (cache.type().equals(REGISTRY)) {
            var _ = cache.reference();
        }
    }

    /** Finds out which steps there are; a cache that is not there yet is shown and is no failure. */
    SharedSteps read(Images images, Exports.Build build, StatusFeed feed) throws InterruptedException {
        SharedSteps steps = new SharedSteps();
        for (Cache cache : from) {
            try {
                String source = switch (cache.type()) {
                    case REGISTRY -> cache.reference();
                    case LOCAL -> "local:" + cache.options().text("src");
                    default -> cache.type();
                };
                var _ = feed.during("importing cache manifest from " + source, () -> {
                    checkImport(cache);
                    return cache.type().equals(REGISTRY)
                            ? steps.add(images, source, build.login(source), cache.isInsecure())
                            : readLocal(new ClientStore(build.session(), source), cache, steps);
                });
            } catch (InterruptedException e) {
                steps.close();
                throw e;
            } catch (Exception e) {
                // The step above says it.
            }
        }
        return steps;
    }

    private static int readLocal(ClientStore store, Cache cache, SharedSteps steps) throws IOException {
        // The client has looked the tag up in its index.
        ClientStore.Image image = store.image(cache.options().text("digest"), Platform.host());
        return steps.add(
                image.configuration(),
                image.layers(),
                (bench, layer, diffId, on) -> bench.fetch(() -> store.open(layer), layer, diffId, on));
    }

    /** Embeds cache records in the image if an inline cache was requested. */
    void mark(Builder.Built built) {
        if (to.stream().anyMatch(each -> each.type().equals(INLINE))) {
            SharedSteps.tell(built.document(), built.files().diffIds(), built.steps());
        }
    }

    /** Whether steps are wanted that are not in the image. */
    boolean takesAll() {
        return to.stream().anyMatch(Cache::takesAll);
    }

    /** Exports the caches and returns the response fields for the client. */
    Map<String, String> write(Builder.Built built, Workbench bench, Images images, Exports.Build build, StatusFeed feed)
            throws Exception {
        Map<String, String> response = Map.of();
        for (Cache cache : to) {
            if (cache.type().equals(INLINE)) {
                continue;
            }
            boolean local = cache.type().equals(LOCAL);
            try {
                ContentDescriptor manifest = feed.during(
                        "exporting cache to " + (local ? "client directory" : cache.type()),
                        () -> write(cache, built, bench, images, build));
                if (local) {
                    response =
                            Map.of("cache.manifest", new String(Json.write(manifest.tree()), StandardCharsets.UTF_8));
                }
            } catch (IOException | EngineException e) {
                if (!cache.ignoresErrors()) {
                    throw e;
                }
            }
        }
        return response;
    }

    private static ContentDescriptor write(
            Cache cache, Builder.Built built, Workbench bench, Images images, Exports.Build build)
            throws IOException, InterruptedException {
        checkExport(cache);
        ImageWriter writer = new ImageWriter(bench.contents(), ImageWriter.Format.of(cache.options()));
        ContentDescriptor manifest = writer.image(SharedSteps.cacheImage(built, cache.takesAll()), Map.of());
        if (cache.type().equals(LOCAL)) {
            new ClientStore(build.session(), "local:" + cache.options().text("dest"))
                    .write(writer.blobs(), bench.contents());
        } else {
            images.publish(manifest, cache.reference(), build.login(cache.reference()), cache.isInsecure());
        }
        return manifest;
    }
}

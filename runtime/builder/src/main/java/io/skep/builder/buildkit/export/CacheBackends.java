package io.skep.builder.buildkit.export;

import io.skep.builder.Builder;
import io.skep.builder.ExternalCache;
import io.skep.builder.buildkit.progress.StatusFeed;
import io.skep.builder.buildkit.session.ClientContentStore;
import io.skep.buildkit.control.CacheOption;
import io.skep.common.EngineException;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.Images;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The external caches of a build: {@code --cache-from} and {@code --cache-to}. */
public final class CacheBackends {
    private static final String INLINE = "inline";
    private static final String REGISTRY = "registry";
    private static final String LOCAL = "local";
    private static final String IGNORE_ERROR = "ignore-error";
    private static final String MODE = "mode";

    /** The client itself applies {@code tag} and {@code reset}. A cache is always an image manifest. */
    private static final Set<String> EXPORT_OPTIONS =
            Set.of("ref", "dest", "tag", "reset", MODE, IGNORE_ERROR, "image-manifest", Exporters.INSECURE);

    private final List<Cache> from = new ArrayList<>();
    private final List<Cache> to = new ArrayList<>();

    private record Cache(String type, OutputOptions options) {
        boolean exportsAllLayers() {
            return !type.equals(INLINE) && options.get(MODE).equals("max");
        }

        boolean ignoresErrors() {
            return options.flag(IGNORE_ERROR, false);
        }

        boolean isInsecure() {
            return options.flag(Exporters.INSECURE, false);
        }

        String reference() {
            String name = options.get("ref");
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
     * Parses the cache options. An unsupported cache with {@code ignore-error=true} fails only its own step.
     *
     * @param imports the value of the {@code cache-imports} option, or empty
     * @throws EngineException if a type or an option is not supported
     */
    public CacheBackends(String imports, List<CacheOption> exports) {
        try {
            for (OciJson each : imports.isEmpty()
                    ? List.<OciJson>of()
                    : OciJson.parseArray(imports.getBytes(StandardCharsets.UTF_8))) {
                String type = each.string("Type");
                from.add(new Cache(type, new OutputOptions("cache importer " + type, each.map("Attrs"))));
            }
        } catch (IOException e) {
            throw EngineException.invalid("failed to parse cache-imports: " + e.getMessage());
        }
        for (CacheOption each : exports) {
            to.add(new Cache(
                    each.getType(), new OutputOptions("cache exporter " + each.getType(), each.getAttrsMap())));
        }
        from.stream().filter(cache -> !cache.ignoresErrors()).forEach(CacheBackends::checkImport);
        to.stream().filter(cache -> !cache.ignoresErrors()).forEach(CacheBackends::checkExport);
        // The response carries one manifest, which the client enters in the index of each directory.
        if (to.stream()
                        .filter(cache -> cache.type().equals(LOCAL))
                        .map(cache -> List.of(cache.exportsAllLayers(), ImageWriter.Format.of(cache.options())))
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
        if (!Set.of("", "min", "max").contains(options.get(MODE))) {
            throw options.invalid(MODE, "expected min or max");
        }
        var _ = ImageWriter.Format.of(options);
        if (cache.type().equals(REGISTRY)) {
            var _ = cache.reference();
        }
    }

    /** Imports the records of all caches. A missing cache is reported in the progress but does not fail the build. */
    public ExternalCache importAll(Images images, Exporters.ClientAccess build, StatusFeed feed)
            throws InterruptedException {
        ExternalCache steps = new ExternalCache();
        for (Cache cache : from) {
            try {
                String source = switch (cache.type()) {
                    case REGISTRY -> cache.reference();
                    case LOCAL -> "local:" + cache.options().get("src");
                    default -> cache.type();
                };
                var _ = feed.runAsVertex("importing cache manifest from " + source, () -> {
                    checkImport(cache);
                    return cache.type().equals(REGISTRY)
                            ? steps.add(images.distribution(), source, build.registryAuth(source), cache.isInsecure())
                            : readLocal(new ClientContentStore(build.session(), source), cache, steps);
                });
            } catch (InterruptedException e) {
                steps.close();
                throw e;
            } catch (Exception e) {
                // Already reported in the import's progress vertex.
            }
        }
        return steps;
    }

    private static int readLocal(ClientContentStore store, Cache cache, ExternalCache steps) throws IOException {
        // The client has looked the tag up in its index.
        ClientContentStore.Image image = store.image(cache.options().get("digest"), OciPlatform.host());
        return steps.add(
                image.configuration(),
                image.layers(),
                (workspace, layer, diffId, on) -> workspace.fetch(() -> store.open(layer), layer, diffId, on));
    }

    /** Embeds cache records in the image if an inline cache was requested. */
    public void embedInline(Builder.Result built) {
        if (to.stream().anyMatch(each -> each.type().equals(INLINE))) {
            ExternalCache.embedRecords(built.config(), built.files().diffIds(), built.steps());
        }
    }

    /** Returns whether any cache also exports layers that are not part of the image ({@code mode=max}). */
    public boolean exportsAllLayers() {
        return to.stream().anyMatch(Cache::exportsAllLayers);
    }

    /** Exports the caches and returns the response fields for the client. */
    public Map<String, String> export(
            Builder.Result built,
            BuildWorkspace workspace,
            Images images,
            Exporters.ClientAccess build,
            StatusFeed feed)
            throws Exception {
        Map<String, String> response = Map.of();
        for (Cache cache : to) {
            if (cache.type().equals(INLINE)) {
                continue;
            }
            boolean local = cache.type().equals(LOCAL);
            try {
                ContentDescriptor manifest = feed.runAsVertex(
                        "exporting cache to " + (local ? "client directory" : cache.type()),
                        () -> export(cache, built, workspace, images, build));
                if (local) {
                    response = Map.of(
                            "cache.manifest", new String(OciJson.write(manifest.toJson()), StandardCharsets.UTF_8));
                }
            } catch (IOException | EngineException e) {
                if (!cache.ignoresErrors()) {
                    throw e;
                }
            }
        }
        return response;
    }

    private static ContentDescriptor export(
            Cache cache, Builder.Result built, BuildWorkspace workspace, Images images, Exporters.ClientAccess build)
            throws IOException, InterruptedException {
        checkExport(cache);
        ImageWriter writer = new ImageWriter(workspace.contents(), ImageWriter.Format.of(cache.options()));
        ContentDescriptor manifest =
                writer.writeImage(ExternalCache.cacheImage(built, cache.exportsAllLayers()), Map.of());
        if (cache.type().equals(LOCAL)) {
            new ClientContentStore(build.session(), "local:" + cache.options().get("dest"))
                    .write(writer.blobs(), workspace.contents());
        } else {
            images.distribution()
                    .publish(manifest, cache.reference(), build.registryAuth(cache.reference()), cache.isInsecure());
        }
        return manifest;
    }
}

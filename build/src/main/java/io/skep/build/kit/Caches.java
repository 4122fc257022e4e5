package io.skep.build.kit;

import io.skep.build.Builder;
import io.skep.build.SharedSteps;
import io.skep.buildkit.control.CacheOption;
import io.skep.common.EngineException;
import io.skep.engine.Workbench;
import io.skep.image.Images;
import io.skep.image.oci.Json;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Where a build looks for steps that were made elsewhere, and where it leaves its own. */
final class Caches {
    private static final String INLINE = "inline";
    private static final String REGISTRY = "registry";

    /** What changes nothing of what others find there. */
    private static final Set<String> KNOWN = Set.of(
            "ref",
            "mode",
            "ignore-error",
            "image-manifest",
            "oci-mediatypes",
            "registry.insecure",
            "force-compression");

    private final List<String> from = new ArrayList<>();
    private final List<CacheOption> to;

    /**
     * Reads what the client wants.
     *
     * @param imports as the option {@code cache-imports} has them, or empty
     * @throws EngineException when a kind or an option is not known, by its name
     */
    Caches(String imports, List<CacheOption> to) {
        this.to = to;
        try {
            for (Json each :
                    imports.isEmpty() ? List.<Json>of() : Json.parseArray(imports.getBytes(StandardCharsets.UTF_8))) {
                requireKnown("importer", each.text("Type"), Set.of(REGISTRY));
                from.add(reference(each.object("Attrs").text("ref")));
            }
        } catch (IOException e) {
            throw EngineException.invalid("cache-imports cannot be read: " + e.getMessage());
        }
        for (CacheOption each : to) {
            requireKnown("exporter", each.getType(), Set.of(INLINE, REGISTRY));
            each.getAttrsMap().forEach((name, value) -> {
                boolean usual = KNOWN.contains(name) || (name.equals("compression") && value.equals("gzip"));
                if (!usual || (name.equals("mode") && !value.equals("min") && !value.equals("max"))) {
                    throw EngineException.invalid("the option " + name + "=" + value + " of the cache exporter "
                            + each.getType() + " is not there: leave it out");
                }
            });
            if (each.getType().equals(REGISTRY)) {
                var _ = reference(each.getAttrsOrDefault("ref", ""));
            }
        }
    }

    private static void requireKnown(String kind, String type, Set<String> known) {
        if (!known.contains(type)) {
            throw EngineException.invalid("cache " + kind + " \"" + type + "\" is not there: use type=registry,ref=NAME"
                    + (known.contains(INLINE) ? " or type=inline" : ""));
        }
    }

    private static String reference(String name) {
        try {
            return Reference.parse(name).orLatest().canonical();
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid("a cache in a registry needs a name, as in ref=registry/app:cache: "
                    + (name.isEmpty() ? "there is none" : String.valueOf(e.getMessage())));
        }
    }

    /** Finds out which steps there are; a cache that is not there yet is shown and is no failure. */
    SharedSteps read(Images images, Exports.Build build, StatusFeed feed) throws InterruptedException {
        SharedSteps steps = new SharedSteps();
        for (String name : from) {
            try {
                var _ = feed.during(
                        "importing cache manifest from " + name, () -> steps.add(images, name, build.login(name)));
            } catch (InterruptedException e) {
                steps.close();
                throw e;
            } catch (Exception e) {
                // The step above says it.
            }
        }
        return steps;
    }

    /** Lets the image itself tell of its steps, if that is wanted. */
    void mark(Builder.Built built) {
        if (to.stream().anyMatch(each -> each.getType().equals(INLINE))) {
            SharedSteps.tell(built.document(), built.files().diffIds(), built.steps());
        }
    }

    /** Whether steps are wanted that are not in the image. */
    boolean takesAll() {
        return to.stream().anyMatch(Caches::takesAll);
    }

    private static boolean takesAll(CacheOption cache) {
        return cache.getType().equals(REGISTRY)
                && cache.getAttrsOrDefault("mode", "min").equals("max");
    }

    /** Sends the steps to registries. */
    void write(Builder.Built built, Workbench bench, Images images, Exports.Build build, StatusFeed feed)
            throws Exception {
        for (CacheOption each : to) {
            if (each.getType().equals(REGISTRY)) {
                String name = reference(each.getAttrsOrDefault("ref", ""));
                boolean all = takesAll(each);
                try {
                    var _ = feed.during("exporting cache to registry", () -> {
                        SharedSteps.send(built, all, bench, images, name, build.login(name));
                        return name;
                    });
                } catch (IOException | EngineException e) {
                    if (!each.getAttrsOrDefault("ignore-error", "").equals("true")) {
                        throw e;
                    }
                }
            }
        }
    }
}

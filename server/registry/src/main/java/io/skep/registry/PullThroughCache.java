package io.skep.registry;

import io.skep.common.EngineException;
import io.skep.common.image.ReferenceGrammar;
import io.skep.image.RegistryStore;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.Reference;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.view.RegistryNames;
import io.skep.wire.RegistryImage;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A pull-through cache for external registries: the repository {@code docker.io/library/nginx} of the cluster registry
 * caches the image of that name on first use.
 *
 * <p>A tag is revalidated upstream on every request, with HEAD and without credentials; if the upstream does not
 * respond, the cached copy is served. Of a multi-platform image, only the platforms that are pulled are cached.
 */
public final class PullThroughCache {
    private static final Logger LOG = LoggerFactory.getLogger(PullThroughCache.class);

    /** The timeout of the upstream request if the image is cached. */
    private static final Duration REVALIDATION_TIMEOUT = Duration.ofSeconds(3);

    /** The timeout for an uncached manifest, and separately for its layers. Engines wait one minute for a response. */
    private static final Duration PULL_TIMEOUT = Duration.ofSeconds(25);

    private final Supplier<ClusterAccess> cluster;
    private final Supplier<RegistryStore> storage;

    /** Creates the cache. Each supplier throws if this node is not a running manager with an engine. */
    public PullThroughCache(Supplier<ClusterAccess> cluster, Supplier<RegistryStore> storage) {
        this.cluster = cluster;
        this.storage = storage;
    }

    /**
     * Returns the upstream registry that a repository caches. Repository names cannot contain ":", so a port follows
     * "_".
     */
    public static Optional<String> origin(ClusterState state, String repository) {
        return RegistryTable.settings(state).getPullThroughList().stream()
                .filter(host -> repository.startsWith(host.replace(':', '_') + "/"))
                .findFirst();
    }

    /** Returns the upstream repository that a cluster repository caches. */
    public Optional<Repository> upstream(ClusterState state, String repository) {
        return origin(state, repository)
                .map(host -> Reference.parse(host + repository.substring(host.length())))
                .map(name -> storage.get().upstream(name));
    }

    /** Fetches and caches an upstream manifest. Returns empty if the registry should respond from its own storage. */
    public Optional<Repository.RawManifest> manifest(ClusterState state, String repository, String reference)
            throws InterruptedException {
        RegistryImage copy = state.registryImages().get(RegistryNames.of(repository, reference));
        Optional<Repository> upstream =
                (Reference.isDigest(reference) ? copy == null : ReferenceGrammar.isTag(reference))
                        ? upstream(state, repository)
                        : Optional.empty();
        if (upstream.isEmpty()) {
            return Optional.empty();
        }
        Optional<Repository.RawManifest> fresh = resolveUpstream(repository, upstream.get(), reference, copy != null)
                .filter(manifest -> copy == null
                        || !copy.getDigest().equals(manifest.descriptor().digest()));
        if (fresh.isPresent()) {
            // After the timeout, caching continues in the background while the client gets the layers from upstream.
            var _ = Thread.ofVirtual()
                    .name("pull-through")
                    .start(() -> cache(repository, reference, upstream.get(), fresh.get()))
                    .join(PULL_TIMEOUT);
        }
        return fresh;
    }

    private Optional<Repository.RawManifest> resolveUpstream(
            String repository, Repository upstream, String reference, boolean hasCopy) throws InterruptedException {
        RegistryStore store = storage.get();
        FutureTask<Repository.RawManifest> question =
                new FutureTask<>(() -> store.resolve(repository, upstream, reference));
        Thread.ofVirtual().name("pull-through").start(question);
        try {
            return Optional.of(
                    question.get((hasCopy ? REVALIDATION_TIMEOUT : PULL_TIMEOUT).toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException | TimeoutException e) {
            Throwable cause = e.getCause();
            if (hasCopy
                    || (cause instanceof RegistryException refused
                            && refused.kind() == RegistryException.Kind.NOT_FOUND)) {
                return Optional.empty();
            }
            // Not a server error, because clients retry those and do not show the reason.
            throw EngineException.notFound("pull-through cache: "
                    + upstream.name().repository() + " is not cached and the upstream request failed: "
                    + (cause == null ? "timed out" : cause.getMessage()));
        } finally {
            question.cancel(true);
        }
    }

    private void cache(String repository, String reference, Repository upstream, Repository.RawManifest manifest) {
        try {
            RegistryStore.StoredManifest stored = storage.get().cacheUpstream(repository, upstream, manifest);
            var _ = RegistryTable.put(cluster.get(), repository, reference, stored, true);
        } catch (IOException | RuntimeException e) {
            LOG.warn("registry: failed to cache {}: {}", RegistryNames.of(repository, reference), e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}

package io.skep.api;

import io.skep.common.EngineException;
import io.skep.control.CommandException;
import io.skep.control.access.RegistryNames;
import io.skep.image.RegistryStore;
import io.skep.image.oci.Reference;
import io.skep.image.oci.RegistryException;
import io.skep.image.oci.Repository;
import io.skep.store.ClusterState;
import io.skep.wire.RegistryImage;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A pull-through cache for external registries: the repository {@code docker.io/library/nginx} of the cluster registry
 * caches the image of that name on first use.
 *
 * <p>A tag is revalidated upstream on every request, with HEAD and without credentials; if the upstream does not
 * respond, the cached copy is served. Of a multi-platform image, only the platforms that are pulled are cached.
 */
final class PullThrough {
    private static final Logger LOG = LoggerFactory.getLogger(PullThrough.class);
    private static final Pattern TAG = Pattern.compile("\\w[\\w.-]{0,127}");

    /** For the answer from outside, where there is a copy. */
    private static final Duration CHECK_PATIENCE = Duration.ofSeconds(3);

    /** For the answer where there is none, and again for the layers; clients of engines wait a minute. */
    private static final Duration PULL_PATIENCE = Duration.ofSeconds(25);

    private final Gate gate;
    private final EngineGate engine;

    PullThrough(Gate gate, EngineGate engine) {
        this.gate = gate;
        this.engine = engine;
    }

    /** Returns the registry outside that a repository holds copies from. Names have no colon, so a port follows "_". */
    static Optional<String> origin(ClusterState state, String repository) {
        return RegistryTable.settings(state).getPullThroughList().stream()
                .filter(host -> repository.startsWith(host.replace(':', '_') + "/"))
                .findFirst();
    }

    /** Returns the repository outside that one of the cluster stands for. */
    Optional<Repository> upstream(ClusterState state, String repository) {
        return origin(state, repository)
                .map(host -> Reference.parse(host + repository.substring(host.length())))
                .map(name -> engine.engine().images().registry().upstream(name));
    }

    /** Returns a manifest from outside, and keeps it; nothing when the registry is to answer by what it has. */
    Optional<Repository.Document> manifest(ClusterState state, String repository, String reference)
            throws InterruptedException {
        RegistryImage copy = state.registryImages().get(RegistryNames.of(repository, reference));
        Optional<Repository> upstream = (Reference.isDigest(reference)
                        ? copy == null
                        : TAG.matcher(reference).matches())
                ? upstream(state, repository)
                : Optional.empty();
        if (upstream.isEmpty()) {
            return Optional.empty();
        }
        Optional<Repository.Document> fresh = ask(repository, upstream.get(), reference, copy != null)
                .filter(manifest -> copy == null
                        || !copy.getDigest().equals(manifest.descriptor().digest()));
        if (fresh.isPresent()) {
            // What takes longer goes on, and the client gets the layers from outside meanwhile.
            var _ = Thread.ofVirtual()
                    .name("pull-through")
                    .start(() -> keep(repository, reference, upstream.get(), fresh.get()))
                    .join(PULL_PATIENCE);
        }
        return fresh;
    }

    private Optional<Repository.Document> ask(String repository, Repository upstream, String reference, boolean hasCopy)
            throws InterruptedException {
        RegistryStore store = engine.engine().images().registry();
        FutureTask<Repository.Document> question =
                new FutureTask<>(() -> store.resolve(repository, upstream, reference));
        Thread.ofVirtual().name("pull-through").start(question);
        try {
            return Optional.of(
                    question.get((hasCopy ? CHECK_PATIENCE : PULL_PATIENCE).toMillis(), TimeUnit.MILLISECONDS));
        } catch (ExecutionException | TimeoutException e) {
            Throwable cause = e.getCause();
            if (hasCopy
                    || (cause instanceof RegistryException refused
                            && refused.kind() == RegistryException.Kind.NOT_FOUND)) {
                return Optional.empty();
            }
            // Clients try again after a failure of the server, and do not show its reason.
            throw EngineException.notFound("pull-through cache: "
                    + upstream.name().repository() + " is not cached and the upstream request failed: "
                    + (cause == null ? "timed out" : cause.getMessage()));
        } finally {
            question.cancel(true);
        }
    }

    private void keep(String repository, String reference, Repository upstream, Repository.Document manifest) {
        try {
            RegistryStore.Stored stored = engine.engine().images().registry().pull(repository, upstream, manifest);
            var _ = RegistryTable.put(gate, repository, reference, stored, true);
        } catch (IOException | ApiException | CommandException | EngineException e) {
            LOG.warn("registry: failed to cache {}: {}", RegistryNames.of(repository, reference), e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}

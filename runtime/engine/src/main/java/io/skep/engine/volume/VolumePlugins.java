package io.skep.engine.volume;

import io.netty.channel.EventLoopGroup;
import io.skep.common.EngineException;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Discovers this host's plugins where Docker does: {@code NAME.sock}, then {@code NAME.spec} and {@code NAME.json},
 * each directly in a plugin directory or in its subdirectory {@code NAME}. The directories are read on each use.
 * Thread-safe.
 */
public final class VolumePlugins {
    public static final Path SOCKETS = Path.of("/run/docker/plugins");
    public static final List<Path> SPECS = List.of(Path.of("/etc/docker/plugins"), Path.of("/usr/lib/docker/plugins"));

    private static final Logger LOG = LoggerFactory.getLogger(VolumePlugins.class);
    private static final Pattern ENTRY = Pattern.compile("([a-zA-Z0-9][a-zA-Z0-9_.-]*?)(\\.sock|\\.spec|\\.json)?");
    private static final int PLUGINS_MAX = 64;

    private final Path sockets;
    private final List<Path> specs;
    private final PluginTransport transport;
    private final ExecutorService executor;
    private final Map<String, VolumePlugin> clients = new ConcurrentHashMap<>();
    private final Set<String> activating = ConcurrentHashMap.newKeySet();

    /**
     * Creates the registry without reading anything.
     *
     * @param sockets the directory of plugin sockets
     * @param specs the directories of spec files, in order of precedence
     */
    public VolumePlugins(Path sockets, List<Path> specs, EventLoopGroup loops, ExecutorService executor) {
        this.sockets = sockets;
        this.specs = List.copyOf(specs);
        this.transport = new PluginTransport(loops);
        this.executor = executor;
    }

    /**
     * Returns the names of all volume drivers, without waiting for a plugin. A plugin counts until its handshake, which
     * runs in the background, shows another type, so the list is the same before and after a restart.
     */
    public List<String> driverNames() {
        List<String> names = new ArrayList<>(List.of(Volumes.LOCAL));
        for (VolumePlugin plugin : all()) {
            names.add(plugin.name());
            if (!plugin.isActivated()) {
                activateInBackground(plugin);
            }
        }
        return names;
    }

    private void activateInBackground(VolumePlugin plugin) {
        if (!activating.add(plugin.name())) {
            return;
        }
        try {
            executor.execute(() -> {
                try {
                    plugin.ping();
                } catch (EngineException e) {
                    LOG.debug("volume plugin {}: handshake failed: {}", plugin.name(), e.text());
                } finally {
                    activating.remove(plugin.name());
                }
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("volume plugin {}: no handshake, the engine is stopping", plugin.name());
        }
    }

    /**
     * Finds a plugin.
     *
     * @throws EngineException NOT_FOUND if it has no socket or spec file
     */
    VolumePlugin require(String name) {
        VolumePlugin plugin = discover().get(name);
        if (plugin == null) {
            throw EngineException.notFound("error looking up volume plugin " + name + ": plugin \"" + name
                    + "\" not found: Skep does not support managed plugins (docker plugin install); run the plugin as"
                    + " a host service, with a socket in " + sockets + " or a spec file in " + specs.getFirst());
        }
        return plugin;
    }

    /**
     * Queries all volume plugins in parallel, for at most {@link VolumePlugin#QUERY_TIMEOUT}.
     *
     * @param warnings receives a message for each plugin that is left out
     * @return the results by plugin name, sorted
     */
    <T> Map<String, T> queryAll(Function<VolumePlugin, T> query, Consumer<String> warnings) {
        Map<VolumePlugin, Future<T>> calls = new TreeMap<>((a, b) -> a.name().compareTo(b.name()));
        for (VolumePlugin plugin : all()) {
            calls.put(plugin, executor.submit(() -> query.apply(plugin)));
        }
        long deadline = System.nanoTime() + VolumePlugin.QUERY_TIMEOUT.toNanos();
        Map<String, T> results = new TreeMap<>();
        calls.forEach((plugin, call) -> {
            try {
                results.put(plugin.name(), call.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS));
            } catch (ExecutionException e) {
                if (!plugin.isOfAnotherType()) {
                    warnings.accept(e.getCause() instanceof EngineException failure ? failure.text() : e.toString());
                }
            } catch (TimeoutException e) {
                warnings.accept("volume plugin " + plugin.name() + " is not responding: no response within "
                        + VolumePlugin.QUERY_TIMEOUT.toSeconds() + " s");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new EngineException(EngineException.Kind.UNAVAILABLE, "the engine is stopping", e);
            }
        });
        return results;
    }

    private List<VolumePlugin> all() {
        return discover().values().stream()
                .filter(plugin -> !plugin.isOfAnotherType())
                .toList();
    }

    private Map<String, VolumePlugin> discover() {
        Map<String, Path> files = new TreeMap<>();
        scan(sockets, List.of(".sock"), files);
        specs.forEach(directory -> scan(directory, List.of(".spec", ".json"), files));
        files.remove(Volumes.LOCAL);
        clients.keySet().retainAll(files.keySet());
        Map<String, VolumePlugin> found = new TreeMap<>();
        files.forEach((name, file) -> found.put(
                name,
                clients.compute(
                        name,
                        (_, known) -> known != null && known.file().equals(file)
                                ? known
                                : new VolumePlugin(name, file, transport))));
        return found;
    }

    private static void scan(Path directory, List<String> extensions, Map<String, Path> files) {
        if (!Files.isDirectory(directory)) {
            return;
        }
        Set<String> names = new TreeSet<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            for (Path entry : entries) {
                Matcher name = ENTRY.matcher(entry.getFileName().toString());
                if (name.matches()) {
                    names.add(name.group(1));
                }
            }
        } catch (IOException | DirectoryIteratorException e) {
            LOG.debug("volume plugins: failed to read {}: {}", directory, e.getMessage());
        }
        for (String name : names) {
            for (String extension : extensions) {
                for (Path parent : List.of(directory, directory.resolve(name))) {
                    Path file = parent.resolve(name + extension);
                    boolean usable = extension.equals(".sock") ? Files.exists(file) : Files.isRegularFile(file);
                    if (usable && files.size() < PLUGINS_MAX) {
                        files.putIfAbsent(name, file);
                    }
                }
            }
        }
    }
}

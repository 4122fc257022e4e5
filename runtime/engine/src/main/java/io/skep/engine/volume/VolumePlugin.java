package io.skep.engine.volume;

import io.skep.common.EngineException;
import io.skep.common.text.ControlCharacters;
import io.skep.engine.record.Volume;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The client of one volume plugin: Docker's {@code VolumeDriver} protocol, with Docker's time limits.
 *
 * <p>The plugin's file is read for each call, so a plugin may come back at another address. Calls fail as UNAVAILABLE
 * if the plugin does not respond, and with another kind if it reports an error. Thread-safe.
 */
final class VolumePlugin {
    /** For queries whose caller can continue without the plugin. */
    static final Duration QUERY_TIMEOUT = Duration.ofSeconds(2);

    static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Duration LONG_TIMEOUT = Duration.ofMinutes(2);
    private static final int ERROR_LENGTH_MAX = 1000;

    private final String name;
    private final Path file;
    private final PluginTransport transport;

    /** The result of the handshake; null before it, and after the plugin failed to respond. */
    private volatile @Nullable Handshake handshake;

    private record Handshake(List<String> types, String scope) {}

    VolumePlugin(String name, Path file, PluginTransport transport) {
        this.name = name;
        this.file = file;
        this.transport = transport;
    }

    String name() {
        return name;
    }

    Path file() {
        return file;
    }

    boolean isActivated() {
        return handshake != null;
    }

    /** Returns whether the handshake has shown that this is a network, log or other plugin. */
    boolean isOfAnotherType() {
        Handshake known = handshake;
        return known != null && !known.types().contains("VolumeDriver");
    }

    /** Repeats the handshake, which shows that the plugin responds now. */
    void ping() {
        var _ = activate(QUERY_TIMEOUT);
    }

    private Handshake activate(Duration timeout) {
        try {
            List<String> types = send("Plugin.Activate", Map.of(), timeout).strings("Implements");
            Handshake done = new Handshake(types, types.contains("VolumeDriver") ? queryScope(timeout) : "");
            handshake = done;
            return done;
        } catch (IOException e) {
            throw invalidResponse("Plugin.Activate", e);
        }
    }

    private String queryScope(Duration timeout) throws IOException {
        try {
            String scope = send("VolumeDriver.Capabilities", Map.of(), timeout)
                    .object("Capabilities")
                    .string("Scope");
            return scope.equalsIgnoreCase("global") ? "global" : "local";
        } catch (EngineException e) {
            rethrowIfUnavailable(e);
            // The call is optional.
            return "local";
        }
    }

    private Handshake requireVolumeDriver(Duration timeout) {
        Handshake known = handshake;
        Handshake done = known == null ? activate(timeout) : known;
        if (!done.types().contains("VolumeDriver")) {
            throw EngineException.invalid("plugin \"" + name + "\" implements " + done.types()
                    + ", not VolumeDriver: Skep supports only volume plugins");
        }
        return done;
    }

    /** Returns a volume. The protocol does not distinguish a missing volume from another error. */
    Optional<Volume> get(String volume, Duration timeout) {
        String scope = requireVolumeDriver(timeout).scope();
        try {
            OciJson response = send("VolumeDriver.Get", Map.of("Name", volume), timeout);
            return response.has("Volume")
                    ? Optional.of(volume(response.object("Volume"), scope)
                            .setName(volume)
                            .build())
                    : Optional.empty();
        } catch (EngineException e) {
            rethrowIfUnavailable(e);
            return Optional.empty();
        } catch (IOException e) {
            throw invalidResponse("VolumeDriver.Get", e);
        }
    }

    List<Volume> list(Duration timeout) {
        String scope = requireVolumeDriver(timeout).scope();
        try {
            List<Volume> volumes = new ArrayList<>();
            for (OciJson each : send("VolumeDriver.List", Map.of(), timeout).objects("Volumes")) {
                volumes.add(volume(each, scope).clearStatus().build());
            }
            return volumes;
        } catch (IOException e) {
            throw invalidResponse("VolumeDriver.List", e);
        }
    }

    private Volume.Builder volume(OciJson json, String scope) throws IOException {
        Map<String, @Nullable Object> status = json.object("Status").copy();
        return Volume.newBuilder()
                .setName(json.string("Name"))
                .setDriver(name)
                .setScope(scope)
                .setMountpoint(json.string("Mountpoint"))
                .setCreatedAt(json.string("CreatedAt"))
                .setStatus(status.isEmpty() ? "" : new String(OciJson.write(status), StandardCharsets.UTF_8));
    }

    /** Creates a volume and returns its scope. */
    String create(String volume, Map<String, String> options) {
        String scope = requireVolumeDriver(TIMEOUT).scope();
        var _ = send("VolumeDriver.Create", Map.of("Name", volume, "Opts", options), LONG_TIMEOUT);
        return scope;
    }

    /** Mounts a volume and returns the path that the plugin reports, unchecked. */
    String mount(String volume, String mountId) {
        var _ = requireVolumeDriver(TIMEOUT);
        try {
            return send("VolumeDriver.Mount", Map.of("Name", volume, "ID", mountId), LONG_TIMEOUT)
                    .string("Mountpoint");
        } catch (IOException e) {
            throw invalidResponse("VolumeDriver.Mount", e);
        }
    }

    void unmount(String volume, String mountId) {
        var _ = requireVolumeDriver(TIMEOUT);
        var _ = send("VolumeDriver.Unmount", Map.of("Name", volume, "ID", mountId), TIMEOUT);
    }

    void remove(String volume) {
        var _ = requireVolumeDriver(TIMEOUT);
        var _ = send("VolumeDriver.Remove", Map.of("Name", volume), TIMEOUT);
    }

    private OciJson send(String method, Map<String, ?> request, Duration timeout) {
        PluginAddress address;
        try {
            address = PluginAddress.read(file);
        } catch (IOException e) {
            // It may be half written.
            throw new EngineException(EngineException.Kind.UNAVAILABLE, String.valueOf(e.getMessage()), e);
        }
        PluginTransport.Response response;
        try {
            response = transport.post(address, "/" + method, OciJson.write(request), timeout);
        } catch (IOException e) {
            handshake = null;
            throw new EngineException(
                    EngineException.Kind.UNAVAILABLE,
                    "volume plugin " + name + " is not responding at " + address + ": " + e.getMessage()
                            + "; start or restart the plugin on this node",
                    e);
        }
        String error;
        try {
            String text = new String(response.body, StandardCharsets.UTF_8);
            OciJson json = OciJson.parse(text.isBlank() ? new byte[] {'{', '}'} : response.body);
            error = json.string("Err");
            if (response.status == 200 && error.isEmpty()) {
                return json;
            }
        } catch (IOException e) {
            if (response.status == 200) {
                throw invalidResponse(method, e);
            }
            error = new String(response.body, StandardCharsets.UTF_8);
        }
        error = error.isBlank() ? "HTTP status " + response.status : error.strip();
        throw new EngineException(
                EngineException.Kind.INTERNAL,
                method + ": "
                        + ControlCharacters.escape(error.substring(0, Math.min(error.length(), ERROR_LENGTH_MAX))));
    }

    private EngineException invalidResponse(String method, IOException cause) {
        return EngineException.internal(
                method + ": invalid response from volume plugin " + name + ": " + cause.getMessage(), cause);
    }

    static void rethrowIfUnavailable(EngineException failure) {
        if (failure.kind() == EngineException.Kind.UNAVAILABLE) {
            throw failure;
        }
    }
}

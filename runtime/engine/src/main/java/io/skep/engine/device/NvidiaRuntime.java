package io.skep.engine.device;

import io.skep.common.EngineException;
import io.skep.engine.record.DeviceRequest;
import io.skep.engine.record.HostConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Provides {@code --runtime nvidia} from NVIDIA's CDI spec. NVIDIA's runtime only wraps runc to add the GPUs that the
 * container's {@code NVIDIA_VISIBLE_DEVICES} names, so the default runtime with those CDI devices does the same.
 */
public final class NvidiaRuntime {
    public static final String NAME = "nvidia";

    private static final String KIND = "nvidia.com/gpu=";
    private static final String VARIABLE = "NVIDIA_VISIBLE_DEVICES=";
    private static final Set<String> NO_DEVICES = Set.of("", "void", "none");

    private NvidiaRuntime() {}

    /**
     * Returns the host config with a request for the GPUs that the environment names.
     *
     * @throws EngineException INVALID if the host has no CDI spec for NVIDIA's GPUs
     */
    public static HostConfig withGpus(HostConfig host, List<String> environment, CdiSpecs specs) {
        CdiCatalog catalog = specs.catalog();
        if (catalog.names().stream().noneMatch(name -> name.startsWith(KIND))) {
            throw EngineException.invalid("unknown or invalid runtime name: " + NAME
                    + ": this host has no CDI spec of the kind nvidia.com/gpu; create one with"
                    + " \"nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml\"" + catalog.problemList());
        }
        // As in Docker, --gpus overrides the variable.
        if (host.getResources().getDeviceRequestsList().stream().anyMatch(NvidiaRuntime::isForGpus)) {
            return host;
        }
        List<String> devices = visibleDevices(environment);
        if (devices.isEmpty()) {
            return host;
        }
        HostConfig.Builder complete = host.toBuilder();
        DeviceRequest.Builder request =
                complete.getResourcesBuilder().addDeviceRequestsBuilder().setDriver(NAME);
        request.addCapabilitiesBuilder().addValues("gpu");
        if (devices.contains("all")) {
            request.setCount(-1);
        } else {
            request.addAllDeviceIds(devices);
        }
        return complete.build();
    }

    private static boolean isForGpus(DeviceRequest request) {
        return !request.getDriver().equals(CdiCatalog.CDI_DRIVER);
    }

    private static List<String> visibleDevices(List<String> environment) {
        String value = "";
        for (String variable : environment) {
            if (variable.startsWith(VARIABLE)) {
                value = variable.substring(VARIABLE.length());
            }
        }
        List<String> devices = new ArrayList<>();
        for (String item : value.split(",", -1)) {
            if (!NO_DEVICES.contains(item.strip())) {
                devices.add(item.strip());
            }
        }
        return devices;
    }
}

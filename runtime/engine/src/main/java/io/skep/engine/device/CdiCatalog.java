package io.skep.engine.device;

import io.skep.common.EngineException;
import io.skep.common.container.CdiNames;
import io.skep.common.text.EditDistance;
import io.skep.engine.record.DeviceRequest;
import io.skep.engine.record.StringList;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.stream.Collectors;

/**
 * The CDI devices of this host at one moment. Resolves Docker's device requests, including {@code --gpus}, to edits.
 *
 * @param devices the spec that defines each qualified name
 * @param problems why files or devices were skipped
 */
record CdiCatalog(SortedMap<String, CdiSpec> devices, List<String> problems, List<Path> directories) {
    static final String CDI_DRIVER = "cdi";
    private static final int PROBLEMS_SHOWN_MAX = 3;

    /** A discrete GPU is preferred to one that is part of the processor. */
    private static final List<String> PREFERRED_KINDS = List.of("nvidia.com/gpu=", "amd.com/gpu=");

    List<String> names() {
        return List.copyOf(devices.keySet());
    }

    /** Returns the number of GPUs that {@code --gpus} can request. */
    int gpuCount() {
        return gpus(gpuKind("")).size();
    }

    CdiEdits resolve(List<DeviceRequest> requests) {
        Set<String> names = new LinkedHashSet<>();
        for (DeviceRequest request : requests) {
            names.addAll(request.getDriver().equals(CDI_DRIVER) ? cdiNames(request) : gpuNames(request));
        }
        List<String> unknown =
                names.stream().filter(name -> !devices.containsKey(name)).toList();
        if (!unknown.isEmpty()) {
            String first = unknown.getFirst();
            throw new EngineException(
                    EngineException.Kind.INTERNAL,
                    "CDI device injection failed: unresolvable CDI devices " + String.join(", ", unknown)
                            + (devices.isEmpty() || !CdiNames.isValid(first)
                                    ? "; define them in a spec in " + directoryList()
                                    : "; did you mean " + EditDistance.closest(first, devices.keySet().stream()) + "?")
                            + problemList());
        }
        List<CdiEdits> edits = new ArrayList<>();
        Set<Path> files = new HashSet<>();
        for (String name : names) {
            CdiSpec spec = Objects.requireNonNull(devices.get(name));
            if (files.add(spec.file())) {
                edits.add(spec.common());
            }
            edits.add(Objects.requireNonNull(spec.devices().get(name)));
        }
        return CdiEdits.concat(edits);
    }

    private static List<String> cdiNames(DeviceRequest request) {
        if (request.getCount() != 0) {
            throw EngineException.invalid("unexpected count in CDI device request");
        }
        if (request.getOptionsCount() > 0) {
            throw EngineException.invalid("unexpected options in CDI device request");
        }
        return request.getDeviceIdsList();
    }

    private List<String> gpuNames(DeviceRequest request) {
        // A request that names a vendor's driver may ask for its capabilities instead, such as compute.
        boolean wantsGpu = !request.getDriver().isEmpty()
                || request.getCapabilitiesList().stream()
                        .anyMatch(all -> all.getValuesList().contains("gpu"));
        String kind = wantsGpu ? gpuKind(request.getDriver()) : "";
        if (kind.isEmpty()) {
            throw new EngineException(
                    EngineException.Kind.INTERNAL,
                    "could not select device driver \"" + request.getDriver() + "\" with capabilities: ["
                            + request.getCapabilitiesList().stream()
                                    .map(StringList::getValuesList)
                                    .map(all -> "[" + String.join(" ", all) + "]")
                                    .collect(Collectors.joining(" "))
                            + "]; GPUs need a CDI spec of the kind VENDOR/gpu in " + directoryList()
                            + ", which \"nvidia-ctk cdi generate\" creates for NVIDIA" + problemList());
        }
        if (request.getOptionsCount() > 0) {
            throw EngineException.invalid("options in a GPU request are not supported: the CDI spec configures GPUs");
        }
        if (request.getDeviceIdsCount() > 0) {
            if (request.getCount() != 0) {
                throw EngineException.invalid("cannot set both Count and DeviceIDs on device request");
            }
            return request.getDeviceIdsList().stream()
                    .map(id -> CdiNames.isValid(id) ? id : kind + id)
                    .toList();
        }
        List<String> gpus = gpus(kind);
        if (request.getCount() < 0) {
            return devices.containsKey(kind + "all") ? List.of(kind + "all") : gpus;
        }
        if (request.getCount() > gpus.size()) {
            throw EngineException.invalid("cannot provide " + request.getCount() + " GPUs: this host has " + gpus.size()
                    + " (" + String.join(", ", gpus) + ")");
        }
        return gpus.subList(0, request.getCount());
    }

    /** Returns the prefix {@code VENDOR/gpu=} for a driver such as nvidia, or for any if it is empty; else empty. */
    private String gpuKind(String driver) {
        return devices.keySet().stream()
                .map(name -> name.substring(0, name.indexOf('=') + 1))
                .filter(kind -> kind.endsWith("/gpu=") && (driver.isEmpty() || kind.startsWith(driver + ".")))
                .min(Comparator.comparingInt(kind ->
                        PREFERRED_KINDS.contains(kind) ? PREFERRED_KINDS.indexOf(kind) : PREFERRED_KINDS.size()))
                .orElse("");
    }

    /** Returns one name for each GPU. Vendors list a GPU under its index and its UUID, and add the name "all". */
    private List<String> gpus(String kind) {
        List<String> all = devices.keySet().stream()
                .filter(name -> !kind.isEmpty() && name.startsWith(kind))
                .toList();
        List<String> indexed = all.stream()
                .filter(name -> name.substring(kind.length()).matches("[0-9]+"))
                .sorted(Comparator.comparingInt(String::length))
                .toList();
        List<String> named =
                all.stream().filter(name -> !name.equals(kind + "all")).toList();
        return !indexed.isEmpty() ? indexed : !named.isEmpty() ? named : all;
    }

    private String directoryList() {
        return directories.stream().map(Path::toString).collect(Collectors.joining(" or "));
    }

    String problemList() {
        return problems.stream()
                .limit(PROBLEMS_SHOWN_MAX)
                .map(problem -> "\nignored " + problem)
                .collect(Collectors.joining());
    }
}

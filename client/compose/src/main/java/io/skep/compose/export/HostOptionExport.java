package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Writes the privileges, devices and resource limits of a service. */
final class HostOptionExport {
    private HostOptionExport() {}

    /**
     * Writes what the task's spec has. A stack's file keeps the other options as labels.
     *
     * @param securityOptions those that the caller adds
     */
    static void add(JsonView task, List<String> securityOptions, ComposeMapping out) {
        JsonView container = task.at("ContainerSpec");
        ComposeMapping ulimits = new ComposeMapping();
        for (JsonView limit : container.list("Ulimits")) {
            ulimits.put(
                    limit.text("Name"),
                    new ComposeMapping().always("soft", limit.number("Soft")).always("hard", limit.number("Hard")));
        }
        out.put("cap_add", container.strings("CapabilityAdd"))
                .put("cap_drop", container.strings("CapabilityDrop"))
                .put("security_opt", securityOptions(container.at("Privileges"), securityOptions))
                .put("sysctls", container.texts("Sysctls"))
                .put("ulimits", ulimits)
                .put("oom_score_adj", container.number("OomScoreAdj"));
        JsonView resources = task.at("Resources");
        long memory = resources.number("Limits", "MemoryBytes");
        if (memory > 0 && resources.has("SwapBytes")) {
            long swap = resources.number("SwapBytes");
            out.put("memswap_limit", swap < 0 ? -1 : memory + swap);
        }
        if (resources.has("MemorySwappiness") && resources.number("MemorySwappiness") >= 0) {
            out.always("mem_swappiness", resources.number("MemorySwappiness"));
        }
    }

    /** Returns a task's own seccomp profile, which a Compose file can only name, or nothing. */
    static Optional<byte[]> seccompProfile(JsonView task) {
        JsonView seccomp = task.at("ContainerSpec", "Privileges", "Seccomp");
        return seccomp.text("Mode").equals("custom")
                ? Optional.of(Base64.getDecoder().decode(seccomp.text("Profile")))
                : Optional.empty();
    }

    /** Also writes the options of labels, and the limits, as Docker Compose reads them. */
    static void addForHost(ExportedService service, ComposeMapping out) {
        add(service.task(), service.entries(SkepLabel.SECURITY_OPT), out);
        JsonView resources = service.task().at("Resources");
        long nanoCpus = resources.number("Limits", "NanoCPUs");
        out.put("privileged", Boolean.parseBoolean(service.label(SkepLabel.PRIVILEGED)))
                .put(
                        "group_add",
                        Stream.concat(
                                        service.container().strings("Groups").stream(),
                                        service.entries(SkepLabel.GROUP_ADD).stream())
                                .distinct()
                                .toList())
                .put("devices", service.entries(SkepLabel.DEVICES))
                .put("pid", service.label(SkepLabel.PID))
                .put("ipc", service.label(SkepLabel.IPC))
                .put("shm_size", service.label(SkepLabel.SHM_SIZE))
                .put(
                        "cpus",
                        nanoCpus == 0 ? "" : BigDecimal.valueOf(nanoCpus, 9).stripTrailingZeros())
                .put("mem_limit", resources.number("Limits", "MemoryBytes"))
                .put("mem_reservation", resources.number("Reservations", "MemoryBytes"))
                .put("pids_limit", resources.number("Limits", "Pids"));
        String gpus = service.label(SkepLabel.GPUS);
        if (!gpus.isEmpty()) {
            ComposeMapping request = new ComposeMapping()
                    .put("capabilities", List.of("gpu"))
                    .put("count", gpus.matches("[0-9]+") ? new BigDecimal(gpus) : gpus);
            out.put("deploy", Map.of("resources", Map.of("reservations", Map.of("devices", List.of(request)))));
        }
        if (seccompProfile(service.task()).isPresent()) {
            service.warn("gets Docker's seccomp profile; name the file of its own in security_opt");
        }
        if (!resources.list("Reservations", "GenericResources").isEmpty()) {
            service.warn("no longer gets its generic resources");
        }
    }

    private static List<String> securityOptions(JsonView privileges, List<String> others) {
        List<String> options = new ArrayList<>(others);
        if (privileges.flag("NoNewPrivileges")) {
            options.add("no-new-privileges:true");
        }
        if (privileges.flag("SELinuxContext", "Disable")) {
            options.add("label=disable");
        }
        privileges.texts("SELinuxContext").forEach((part, value) -> {
            if (!value.isEmpty()) {
                options.add("label=" + part.toLowerCase(Locale.ROOT) + ":" + value);
            }
        });
        if (privileges.text("AppArmor", "Mode").equals("disabled")) {
            options.add("apparmor=unconfined");
        }
        if (privileges.text("Seccomp", "Mode").equals("unconfined")) {
            options.add("seccomp=unconfined");
        }
        return options.stream().distinct().toList();
    }
}

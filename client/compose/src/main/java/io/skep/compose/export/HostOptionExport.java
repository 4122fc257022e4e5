package io.skep.compose.export;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** Writes the privileges, devices and resource limits of a service. */
final class HostOptionExport {
    private HostOptionExport() {}

    static void add(ExportedService service, ExportedKeys out) {
        JsonView container = service.container();
        ExportedKeys ulimits = new ExportedKeys();
        for (JsonView limit : container.list("Ulimits")) {
            ulimits.put(
                    limit.text("Name"),
                    new ExportedKeys().always("soft", limit.number("Soft")).always("hard", limit.number("Hard")));
        }
        out.put("privileged", Boolean.parseBoolean(service.label(SkepLabel.PRIVILEGED)))
                .put("cap_add", container.strings("CapabilityAdd"))
                .put("cap_drop", container.strings("CapabilityDrop"))
                .put("security_opt", securityOptions(service))
                .put(
                        "group_add",
                        Stream.concat(
                                        container.strings("Groups").stream(),
                                        service.entries(SkepLabel.GROUP_ADD).stream())
                                .distinct()
                                .toList())
                .put("devices", service.entries(SkepLabel.DEVICES))
                .put("pid", service.label(SkepLabel.PID))
                .put("ipc", service.label(SkepLabel.IPC))
                .put("shm_size", service.label(SkepLabel.SHM_SIZE))
                .put("sysctls", container.texts("Sysctls"))
                .put("ulimits", ulimits)
                .put("oom_score_adj", container.number("OomScoreAdj"));
        limits(service.task().at("Resources"), out);
        String gpus = service.label(SkepLabel.GPUS);
        if (!gpus.isEmpty()) {
            ExportedKeys request = new ExportedKeys()
                    .put("capabilities", List.of("gpu"))
                    .put("count", gpus.matches("[0-9]+") ? new BigDecimal(gpus) : gpus);
            out.put("deploy", Map.of("resources", Map.of("reservations", Map.of("devices", List.of(request.toMap())))));
        }
        if (!service.task()
                .list("Resources", "Reservations", "GenericResources")
                .isEmpty()) {
            service.warn("no longer gets its generic resources");
        }
    }

    private static void limits(JsonView resources, ExportedKeys out) {
        long memory = resources.number("Limits", "MemoryBytes");
        long nanoCpus = resources.number("Limits", "NanoCPUs");
        out.put("cpus", nanoCpus == 0 ? "" : BigDecimal.valueOf(nanoCpus, 9).stripTrailingZeros())
                .put("mem_limit", memory)
                .put("mem_reservation", resources.number("Reservations", "MemoryBytes"))
                .put("pids_limit", resources.number("Limits", "Pids"));
        if (memory > 0 && resources.has("SwapBytes")) {
            long swap = resources.number("SwapBytes");
            out.put("memswap_limit", swap < 0 ? -1 : memory + swap);
        }
        if (resources.has("MemorySwappiness") && resources.number("MemorySwappiness") >= 0) {
            out.always("mem_swappiness", resources.number("MemorySwappiness"));
        }
    }

    private static List<String> securityOptions(ExportedService service) {
        JsonView privileges = service.container().at("Privileges");
        List<String> options = new ArrayList<>(service.entries(SkepLabel.SECURITY_OPT));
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
        switch (privileges.text("Seccomp", "Mode")) {
            case "unconfined" -> options.add("seccomp=unconfined");
            case "custom" -> service.warn("gets Docker's seccomp profile; name the file of its own in security_opt");
            default -> {}
        }
        return options.stream().distinct().toList();
    }
}

package io.skep.compose.spec;

import io.skep.common.label.SkepLabel;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectPaths;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Converts one service's devices, namespaces and security options, mostly to {@code io.skep} labels. */
final class HostOptionConverter {
    private static final int SECCOMP_BYTES_MAX = 256 << 10;

    private final StackScope scope;
    private final Map<String, String> labels = new LinkedHashMap<>();
    private final SpecFields privileges = new SpecFields();
    private final List<String> devices = new ArrayList<>();

    HostOptionConverter(StackScope scope, ComposeNode service) {
        this.scope = scope;
        service.get("devices").items().forEach(this::device);
        service.get("gpus").items().forEach(this::gpus);
        ComposeNode reserved =
                service.get("deploy").get("resources").get("reservations").get("devices");
        for (ComposeNode request : reserved.items()) {
            if (request.get("capabilities").texts().contains("gpu")
                    || Set.of("nvidia", "cdi").contains(request.get("driver").text())) {
                gpus(request);
            } else {
                scope.diagnostics().unsupported(request, "only GPUs and CDI devices can be reserved");
            }
        }
        runtime(service);
        label(SkepLabel.DEVICES, String.join(",", devices));
        label(SkepLabel.PRIVILEGED, service.get("privileged").flag() ? "true" : "");
        label(
                SkepLabel.SHM_SIZE,
                service.get("shm_size").number() > 0
                        ? String.valueOf(service.get("shm_size").number())
                        : "");
        label(SkepLabel.GROUP_ADD, String.join(",", service.get("group_add").texts()));
        namespace(SkepLabel.PID, service.get("pid"), Set.of("host"));
        namespace(SkepLabel.IPC, service.get("ipc"), Set.of("host", "private", "shareable", "none"));
        securityOptions(service.get("security_opt"));
    }

    Map<String, String> labels() {
        return labels;
    }

    SpecFields privileges() {
        return privileges;
    }

    private void label(SkepLabel label, String value) {
        if (!value.isEmpty()) {
            labels.put(label.key(), value);
        }
    }

    private void device(ComposeNode device) {
        if (!scope.require(device.get("source"))) {
            return;
        }
        String source = device.get("source").text();
        String target = device.get("target").or(device.get("source")).text();
        String permissions = device.get("permissions").text();
        boolean restricted = !permissions.isEmpty() && !permissions.equals("rwm");
        devices.add(source
                + (target.equals(source) && !restricted ? "" : ":" + target)
                + (restricted ? ":" + permissions : ""));
    }

    private void gpus(ComposeNode request) {
        ComposeNode count = request.get("count");
        if (request.get("device_ids").isSet()) {
            if (count.isSet()) {
                scope.diagnostics().error(count, "count and device_ids exclude each other; remove one");
            }
            String vendor = request.get("driver").text().equals("amd") ? "amd" : "nvidia";
            for (String id : request.get("device_ids").texts()) {
                devices.add(id.contains("=") ? id : vendor + ".com/gpu=" + id);
            }
        } else if (labels.containsKey(SkepLabel.GPUS.key())) {
            scope.diagnostics().error(request, "a service can request a number of GPUs only once");
        } else if (!count.isSet()
                || count.text().equalsIgnoreCase("all")
                || count.text().equals("-1")) {
            label(SkepLabel.GPUS, "all");
        } else if (count.text().matches("[0-9]{1,4}")) {
            label(SkepLabel.GPUS, count.text());
        } else {
            scope.diagnostics().error(count, "invalid value \"" + count.text() + "\": expected all or a number");
        }
    }

    /** NVIDIA's runtime selects GPUs with an environment variable, which NVIDIA's images set to "all". */
    private void runtime(ComposeNode service) {
        ComposeNode runtime = service.get("runtime");
        if (runtime.text().matches("runc|crun|io\\.containerd\\.runc\\.v2")) {
            scope.remark(runtime, "has no effect: tasks use the default runtime of their node");
        } else if (runtime.text().equals("nvidia")) {
            if (labels.containsKey(SkepLabel.GPUS.key()) || devices.stream().anyMatch(name -> name.contains("/gpu="))) {
                return;
            }
            ComposeNode visible = service.get("environment").get("NVIDIA_VISIBLE_DEVICES");
            if (!visible.isPresent() || visible.text().equals("all")) {
                label(SkepLabel.GPUS, "all");
            } else if (!visible.text().matches("|void|none")) {
                for (String id : visible.text().split("\\s*,\\s*", -1)) {
                    devices.add(id.contains("=") ? id : "nvidia.com/gpu=" + id);
                }
            }
        } else if (runtime.isSet()) {
            scope.diagnostics()
                    .unsupported(
                            runtime,
                            "tasks use the default runtime of their node; ignoring the key removes any sandbox that "
                                    + runtime.text() + " provides");
        }
    }

    private void namespace(SkepLabel label, ComposeNode mode, Set<String> supported) {
        if (supported.contains(mode.text())) {
            label(label, mode.text());
        } else if (mode.isSet()) {
            scope.diagnostics().unsupported(mode, "tasks cannot join another container's namespace; use host");
        }
    }

    private void securityOptions(ComposeNode given) {
        List<String> others = new ArrayList<>();
        SpecFields selinux = new SpecFields();
        for (ComposeNode option : given.items()) {
            String[] parts = option.text().split("[=:]", 2);
            String value = parts.length > 1 ? parts[1] : "";
            if (parts[0].equals("no-new-privileges") && value.matches("|true|false")) {
                // Unlike the label, the field needs no grant and works on Docker Engine workers.
                privileges.put("NoNewPrivileges", !value.equals("false"));
            } else if (parts[0].equals("label") && value.matches("(user|role|type|level):.+")) {
                String[] part = value.split(":", 2);
                selinux.put(part[0].substring(0, 1).toUpperCase(Locale.ROOT) + part[0].substring(1), part[1]);
            } else if (parts[0].equals("seccomp") && !value.matches("|unconfined|builtin")) {
                byte[] profile = scope.read(option, ProjectPaths.resolve(".", value), SECCOMP_BYTES_MAX, false);
                privileges.put(
                        "Seccomp",
                        Map.of("Mode", "custom", "Profile", Base64.getEncoder().encodeToString(profile)));
            } else {
                others.add(option.text());
            }
        }
        privileges.objectUnlessEmpty("SELinuxContext", selinux);
        label(SkepLabel.SECURITY_OPT, String.join(",", others));
    }
}

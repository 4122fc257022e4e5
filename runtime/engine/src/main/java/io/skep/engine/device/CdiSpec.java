package io.skep.engine.device;

import io.skep.common.container.CdiNames;
import io.skep.common.container.OciMount;
import io.skep.common.text.TextDecoder;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import io.skep.yaml.YamlValue.Mapping;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One CDI spec file, in JSON or YAML.
 *
 * @param common the edits that apply once if any of its devices is used
 * @param devices by qualified name
 */
record CdiSpec(Path file, CdiEdits common, Map<String, CdiEdits> devices) {
    private static final int BYTES_MAX = 1 << 20;
    private static final long NUMBER_MAX = 0xFFFF_FFFFL;
    private static final Pattern VERSION = Pattern.compile("v?[01]\\.[0-9]+\\.[0-9]+");
    private static final Pattern PERMISSIONS = Pattern.compile("[rwm]{0,3}|none");
    private static final List<String> STAGES =
            List.of("prestart", "createRuntime", "createContainer", "startContainer", "poststart", "poststop");
    private static final List<String> UNSUPPORTED_EDITS = List.of("intelRdt", "netDevices", "deviceCgroupRules");

    /** Reads a file. The message of a failure starts with its path. */
    static CdiSpec read(Path file) throws IOException {
        Mapping spec = parse(file).asMapping("a CDI spec");
        spec.allowOnly(List.of("cdiVersion", "kind", "annotations", "devices", "containerEdits"));
        YamlValue version = spec.require("cdiVersion");
        require(
                VERSION.matcher(version.asText("cdiVersion")).matches(),
                version,
                "unsupported cdiVersion; expected 0.x.y or 1.x.y");
        String kind = spec.require("kind").asText("kind");
        Map<String, CdiEdits> devices = new LinkedHashMap<>();
        for (YamlValue item : spec.require("devices").asList("devices")) {
            Mapping device = item.asMapping("a device");
            device.allowOnly(List.of("name", "annotations", "containerEdits"));
            String name = kind + "=" + device.require("name").asText("name");
            require(CdiNames.isValid(name), device, "invalid device name " + name + ": expected VENDOR/CLASS=NAME");
            require(
                    devices.put(name, edits(device.require("containerEdits"))) == null,
                    device,
                    "duplicate device " + name);
        }
        YamlValue common = spec.get("containerEdits");
        return new CdiSpec(file, common == null ? CdiEdits.NONE : edits(common), Collections.unmodifiableMap(devices));
    }

    private static YamlValue parse(Path file) throws IOException {
        byte[] content;
        try (InputStream in = Files.newInputStream(file)) {
            content = in.readNBytes(BYTES_MAX + 1);
        }
        if (file.toString().endsWith(".json") && content.length <= BYTES_MAX) {
            // JSON is YAML, except that it may be indented with tabs. Its strings contain none.
            content = TextDecoder.decode(file.toString(), content)
                    .replace('\t', ' ')
                    .getBytes(StandardCharsets.UTF_8);
        }
        return YamlReader.parse(file.toString(), content);
    }

    private static CdiEdits edits(YamlValue value) throws YamlException {
        Mapping edits = value.asMapping("containerEdits");
        List<String> known = new ArrayList<>(List.of("env", "deviceNodes", "mounts", "hooks", "additionalGids"));
        known.addAll(UNSUPPORTED_EDITS);
        edits.allowOnly(known);
        for (String key : UNSUPPORTED_EDITS) {
            require(edits.get(key) == null, edits, key + " is not supported; remove it");
        }
        List<CdiEdits.DeviceNode> nodes = new ArrayList<>();
        for (YamlValue item : list(edits, "deviceNodes")) {
            nodes.add(node(item.asMapping("a device node")));
        }
        List<OciMount> mounts = new ArrayList<>();
        for (YamlValue item : list(edits, "mounts")) {
            mounts.add(mount(item.asMapping("a mount")));
        }
        List<CdiEdits.Hook> hooks = new ArrayList<>();
        for (YamlValue item : list(edits, "hooks")) {
            hooks.add(hook(item.asMapping("a hook")));
        }
        List<Long> groups = new ArrayList<>();
        for (YamlValue item : list(edits, "additionalGids")) {
            groups.add(number(item, "additionalGids"));
        }
        // The specification forbids adding the root group.
        groups.removeIf(group -> group == 0);
        return new CdiEdits(environment(edits), nodes, mounts, hooks, groups);
    }

    private static CdiEdits.DeviceNode node(Mapping node) throws YamlException {
        node.allowOnly(List.of("path", "hostPath", "type", "major", "minor", "fileMode", "permissions", "uid", "gid"));
        String path = absolute(node, "path");
        String type = text(node, "type").replace('u', 'c');
        require(type.matches("[bc]?"), node, "unsupported device type " + type + "; expected b, c or u");
        String permissions = text(node, "permissions");
        require(PERMISSIONS.matcher(permissions).matches(), node, "invalid permissions: expected r, w and m, or none");
        Long major = number(node, "major");
        Long minor = number(node, "minor");
        return new CdiEdits.DeviceNode(
                path,
                text(node, "hostPath").isEmpty() ? path : absolute(node, "hostPath"),
                type,
                major == null ? 0 : major,
                minor == null ? 0 : minor,
                number(node, "fileMode"),
                number(node, "uid"),
                number(node, "gid"),
                switch (permissions) {
                    case "" -> "rwm";
                    case "none" -> "";
                    default -> permissions;
                });
    }

    private static OciMount mount(Mapping mount) throws YamlException {
        mount.allowOnly(List.of("hostPath", "containerPath", "type", "options"));
        String type = text(mount, "type").isEmpty() ? "bind" : text(mount, "type");
        List<String> options = texts(mount, "options");
        if (type.equals("bind") && !options.contains("bind") && !options.contains("rbind")) {
            options.add("rbind");
        }
        return new OciMount(
                absolute(mount, "containerPath"),
                type,
                mount.require("hostPath").asText("hostPath"),
                options);
    }

    private static CdiEdits.Hook hook(Mapping hook) throws YamlException {
        hook.allowOnly(List.of("hookName", "path", "args", "env", "timeout"));
        String stage = hook.require("hookName").asText("hookName");
        require(STAGES.contains(stage), hook, "invalid hookName " + stage + ": expected " + String.join(", ", STAGES));
        Long timeout = number(hook, "timeout");
        return new CdiEdits.Hook(
                stage, absolute(hook, "path"), texts(hook, "args"), environment(hook), timeout == null ? 0 : timeout);
    }

    private static List<String> environment(Mapping parent) throws YamlException {
        List<String> variables = texts(parent, "env");
        for (String variable : variables) {
            require(variable.indexOf('=') > 0, parent, "invalid variable \"" + variable + "\": expected NAME=VALUE");
        }
        return variables;
    }

    private static List<YamlValue> list(Mapping parent, String key) throws YamlException {
        YamlValue value = parent.get(key);
        return value == null ? List.of() : value.asList(key);
    }

    private static List<String> texts(Mapping parent, String key) throws YamlException {
        List<String> texts = new ArrayList<>();
        for (YamlValue item : list(parent, key)) {
            texts.add(item.asText(key));
        }
        return texts;
    }

    private static String text(Mapping parent, String key) throws YamlException {
        YamlValue value = parent.get(key);
        return value == null ? "" : value.asText(key);
    }

    private static String absolute(Mapping parent, String key) throws YamlException {
        String path = parent.require(key).asText(key);
        require(path.startsWith("/") && path.indexOf('\0') < 0, parent, key + " must be an absolute path");
        return path;
    }

    private static @Nullable Long number(Mapping parent, String key) throws YamlException {
        YamlValue value = parent.get(key);
        return value == null ? null : number(value, key);
    }

    /** As in Go's YAML, a leading 0 or 0o means octal, which is how people write a file mode. */
    private static long number(YamlValue value, String key) throws YamlException {
        String text = value.asText(key).replaceFirst("^0o", "0");
        require(
                text.matches("0[0-7]{0,12}|[1-9][0-9]{0,9}|0x\\p{XDigit}{1,8}") && Long.decode(text) <= NUMBER_MAX,
                value,
                "invalid " + key + " \"" + text + "\": expected a number from 0 to " + NUMBER_MAX);
        return Long.decode(text);
    }

    private static void require(boolean valid, YamlValue where, String message) throws YamlException {
        if (!valid) {
            throw where.position().error(message);
        }
    }
}

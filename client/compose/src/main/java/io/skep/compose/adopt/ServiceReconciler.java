package io.skep.compose.adopt;

import static io.skep.compose.adopt.ComposeDocuments.at;
import static io.skep.compose.adopt.ComposeDocuments.fields;
import static io.skep.compose.adopt.ComposeDocuments.plain;
import static io.skep.compose.adopt.ComposeDocuments.set;
import static io.skep.compose.adopt.ServiceSettings.textOr;

import io.skep.common.image.ReferenceGrammar;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectFiles;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Corrects a service of the files to what its containers run. Where both agree, the files' spelling and order stay: any
 * other would give another spec, and the next deployment of the files would restart the service.
 */
final class ServiceReconciler {
    private static final long SECRET_BYTES_MAX = 511_999;

    private final ObservedService observed;
    private final DeclaredProject declared;
    private final ProjectObjects objects;
    private final ProjectReport report;
    private final ComposeNode file;
    private final ComposeNode running;
    private final Map<String, @Nullable Object> result;
    private final Set<String> differences = new LinkedHashSet<>();
    private final Set<String> variables = new TreeSet<>();
    private final List<String> imageVolumes = new ArrayList<>();

    /**
     * The service to adopt.
     *
     * @param differences names the settings in which the files differ, without secret values
     * @param variables those without a value that these settings use
     * @param imageVolumes the targets of the anonymous volumes that only the image declares
     */
    record Result(
            Map<String, @Nullable Object> keys,
            Set<String> differences,
            Set<String> variables,
            List<String> imageVolumes) {}

    /** @param running the service as its containers describe it */
    ServiceReconciler(
            ObservedService observed,
            ComposeNode running,
            DeclaredProject declared,
            ProjectObjects objects,
            ProjectReport report) {
        this.observed = observed;
        this.declared = declared;
        this.objects = objects;
        this.report = report;
        this.file = declared.project().root().get("services").get(observed.key());
        this.running = running;
        this.result = fields(file.or(running));
    }

    Result reconcile() throws IOException {
        image();
        for (ServiceSettings.Setting setting : ServiceSettings.of(observed)) {
            if (!setting.meaning().apply(file).equals(setting.meaning().apply(running))) {
                replace(setting.keys());
            }
        }
        pairs(
                "environment",
                "variable",
                ObservedService.environment(observed.image().at("Config")));
        pairs("labels", "label", observed.image().texts("Config", "Labels"));
        ports();
        networks();
        securityOptions();
        mounts();
        return new Result(result, differences, variables, imageVolumes);
    }

    private void replace(List<String> keys) {
        for (String key : keys) {
            differs(keys.getFirst(), at(file, key));
            set(result, key, plain(at(running, key)));
        }
    }

    private void differs(String what, ComposeNode inFile) {
        differences.add(what);
        variables.addAll(declared.unsetIn(inFile));
    }

    private void image() {
        String ran = AdoptedImages.nameOf(observed);
        String named = file.get("image").text();
        boolean built = named.isEmpty() && file.get("build").isPresent();
        // Nothing is built, so the build only decides the image's name.
        set(result, "build", null);
        if (built && AdoptedImages.isBuildName(observed, ran)) {
            set(result, "build.context", ".");
        } else if (!ReferenceGrammar.isValid(named)
                || !ServiceImage.familiar(named).equals(ServiceImage.familiar(ran))) {
            differs("image", file.get("image"));
            result.put("image", ran);
        }
    }

    private void pairs(String key, String noun, Map<String, String> ofImage) {
        Map<String, @Nullable Object> pairs = fields(file.get(key));
        Set<String> names = new TreeSet<>(pairs.keySet());
        names.addAll(running.get(key).members().keySet());
        for (String name : names) {
            ComposeNode given = file.get(key).get(name);
            ComposeNode actual = running.get(key).get(name);
            boolean hasValue = given.isPresent() || (key.equals("labels") && pairs.containsKey(name));
            if (!Objects.equals(
                    hasValue ? given.text() : ofImage.get(name),
                    actual.isPresent() ? actual.text() : ofImage.get(name))) {
                differs(noun + " " + name, given);
                if (actual.isPresent() || ofImage.containsKey(name)) {
                    pairs.put(name, actual.isPresent() ? actual.text() : ofImage.get(name));
                } else {
                    pairs.remove(name);
                }
            }
        }
        result.put(key, pairs);
    }

    private void ports() {
        if (running.get("network_mode").text().equals("host")) {
            return;
        }
        Map<String, ComposeNode> actual = new LinkedHashMap<>();
        running.get("ports").items().forEach(port -> actual.put(ServiceSettings.port(port), port));
        List<Object> ports = new ArrayList<>();
        for (ComposeNode port : file.get("ports").items()) {
            if (actual.containsKey(ServiceSettings.port(port))) {
                ports.add(fields(port));
            } else {
                differs("ports", port);
            }
        }
        file.get("ports").items().forEach(port -> actual.remove(ServiceSettings.port(port)));
        for (ComposeNode port : actual.values()) {
            differences.add("ports");
            ports.add(fields(port));
        }
        result.put("ports", ports);
    }

    private void networks() {
        ComposeNode otherStack = at(running, "deploy.labels");
        if (otherStack.isSet()) {
            Map<String, String> labels = at(file, "deploy.labels").pairs();
            labels.putAll(otherStack.pairs());
            set(result, "deploy.labels", labels);
            result.keySet().removeAll(List.of("networks", "network_mode"));
        } else if (!attachments(file).equals(attachments(running))) {
            replace(List.of("networks", "network_mode"));
            file.get("networks")
                    .members()
                    .keySet()
                    .forEach(key ->
                            differs("networks", declaration("networks", key).get("name")));
        } else {
            set(result, "network_mode", plain(running.get("network_mode")));
        }
    }

    private Object attachments(ComposeNode service) {
        String mode = service.get("network_mode").text();
        if (mode.startsWith("container:")) {
            return "service:"
                    + DockerSnapshot.service(observed.docker().container(mode.substring("container:".length())));
        } else if (!mode.matches("|default")) {
            return mode;
        }
        Map<String, Object> attachments = new HashMap<>();
        ComposeNode networks = service.get("networks");
        for (String key : networks.isSet() ? networks.members().keySet() : Set.of("default")) {
            ComposeNode network = networks.get(key);
            attachments.put(
                    key,
                    List.of(
                            ContainerNetworkKeys.ownAliases(
                                    observed, network.get("aliases").texts()),
                            network.get("ipv4_address").text(),
                            network.get("ipv6_address").text()));
        }
        return attachments;
    }

    private void securityOptions() throws IOException {
        if (!securityOptions(file, objects.host())
                .equals(securityOptions(
                        running, new SavedProjectFiles(objects.host().absolute("."), objects.files())))) {
            replace(List.of("security_opt"));
        }
    }

    private Set<String> securityOptions(ComposeNode service, ProjectFiles files) throws IOException {
        Set<String> options = new HashSet<>();
        for (String given : service.get("security_opt").texts()) {
            String option = given.replaceFirst("[=:]", "=");
            String path = option.substring(option.indexOf('=') + 1);
            if (option.startsWith("seccomp=") && files.kind(path).isFile()) {
                objects.keepFile(path, files.read(path));
                options.add(new String(files.read(path), StandardCharsets.UTF_8).replaceAll("\\s", ""));
            } else if (!option.equals("label=disable") || !ContainerKeys.disablesLabels(observed.hostConfig())) {
                options.add(option);
            }
        }
        return options;
    }

    private void mounts() throws IOException {
        Map<String, ComposeNode> left = new LinkedHashMap<>();
        running.get("volumes")
                .items()
                .forEach(mount -> left.put(mount.get("target").text(), mount));
        references("secrets", "/run/secrets/", left);
        references("configs", "/", left);
        List<Object> mounts = new ArrayList<>();
        for (ComposeNode given : file.get("volumes").items()) {
            String target = MountLabels.normalized(given.get("target").text());
            ComposeNode actual = left.remove(target);
            if (actual != null && meaning(actual).equals(meaning(given))) {
                mounts.add(fields(given));
                continue;
            }
            differs("mount " + target, given);
            differs(
                    "mount " + target,
                    declaration("volumes", given.get("source").text()).get("name"));
            if (actual != null) {
                mounts.add(fields(actual));
            }
        }
        List<String> ofImage = observed.image().fields("Config", "Volumes").keySet().stream()
                .map(MountLabels::normalized)
                .toList();
        left.forEach((target, mount) -> {
            // Later deployments keep these. Without the image, any anonymous volume may be one of them.
            if (mount.get("type").text().equals("volume")
                    && !mount.get("source").isSet()
                    && (ofImage.contains(target) || !observed.image().has())) {
                imageVolumes.add(target);
            } else {
                differences.add("mount " + target);
                mounts.add(fields(mount));
            }
        });
        result.put("volumes", mounts);
    }

    private List<Object> meaning(ComposeNode mount) {
        String type = mount.get("type").text();
        String source = mount.get("source").text();
        return List.of(
                type,
                type.equals("bind") ? objects.host().absolute(source) : source,
                mount.get("read_only").flag(),
                at(mount, "volume.subpath").text(),
                textOr(at(mount, "bind.propagation"), "rprivate"),
                at(mount, "tmpfs.size").number());
    }

    /** Compose mounts a secret or config that has a file, and writes any other into the container. */
    private void references(String section, String directory, Map<String, ComposeNode> mounts) throws IOException {
        List<Object> kept = new ArrayList<>();
        for (ComposeNode reference : file.get(section).items()) {
            String key = reference.get("source").text();
            String name = textOr(reference.get("target"), key);
            String target = MountLabels.normalized(name.startsWith("/") ? name : directory + name);
            ComposeNode object = declaration(section, key);
            ComposeNode mount = mounts.get(target);
            if (mount == null ? keepsInline(object) : keepsFile(object, mount)) {
                mounts.remove(target);
                objects.declare(section, key, fields(object));
                kept.add(fields(reference));
            } else {
                differs("mount " + target, object);
            }
        }
        result.put(section, kept);
    }

    private boolean keepsFile(ComposeNode object, ComposeNode mount) throws IOException {
        HostProjectFiles host = objects.host();
        String path = host.absolute(object.get("file").text());
        boolean fits = path.equals(mount.get("source").text())
                && mount.get("read_only").flag()
                && host.size(path) > 0
                && host.size(path) <= SECRET_BYTES_MAX;
        if (fits) {
            objects.keepFile(path, host.read(path));
        }
        return fits;
    }

    private boolean keepsInline(ComposeNode object) {
        String variable = object.get("environment").text();
        if (variable.isEmpty()) {
            Set<String> unset = declared.unsetIn(object.get("content"));
            if (object.get("content").isSet() && !unset.isEmpty()) {
                reportUnknown(object, String.join(", ", unset));
            }
            return object.get("content").isSet();
        }
        String value = declared.project().variables().getOrDefault(variable, "");
        if (value.isEmpty() || declared.required().contains(variable)) {
            reportUnknown(object, variable);
            return false;
        }
        objects.keepVariable(variable, value);
        return true;
    }

    private void reportUnknown(ComposeNode object, String names) {
        report.blocker("the content of " + object.path() + " depends on variables that no file sets; add " + names
                + " to " + objects.host().absolute(".env"));
    }

    private ComposeNode declaration(String section, String key) {
        return declared.project().root().get(section).get(key);
    }
}

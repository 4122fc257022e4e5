package io.skep.provision.leave;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.volume.VolumeExportQuery;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.common.volume.MountLabels;
import io.skep.compose.adopt.DeployedComparison;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.export.StackComposeFile;
import io.skep.compose.file.ComposeFiles;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Plans the Compose project of one stack, and stages its files on the host. */
final class StackReturn {
    private static final int SUBPATH_DOCKER_VERSION = 26;

    /**
     * What the stacks of a departure have in common.
     *
     * @param sharedRoot the host's directory of shared volumes
     * @param completed the IDs of the services that have run to their end
     */
    record Context(
            StackApi manager,
            ServiceOperations operations,
            ComposeProgram compose,
            ImageTagging images,
            String nodeId,
            String sharedRoot,
            List<String> completed) {}

    private final Context context;
    private final LeavingHost host;
    private final String stack;
    private final List<JsonView> services;
    private final ComposeHome home;
    private final DataGathering gathering;
    private final Set<String> taken;
    private final String file;
    private final Map<String, String> tags = new HashMap<>();
    private final List<String> differences = new ArrayList<>();
    private final Map<String, String> exports = new TreeMap<>();

    /** @param taken the entries of the project's directory, including those that other stacks get */
    StackReturn(Context context, ClusterContents cluster, String stack, ComposeHome home, Set<String> taken) {
        this.context = context;
        this.host = context.compose().host();
        this.stack = stack;
        this.services = cluster.servicesOf(stack);
        this.home = home;
        this.taken = taken;
        this.gathering = new DataGathering(context.manager(), cluster, stack, context.nodeId());
        this.file = ReturnedMounts.freeName(
                taken,
                ComposeFiles.defaults(taken::contains).isEmpty()
                                && !home.shared()
                                && home.files().isEmpty()
                        ? "compose"
                        : "compose.skep",
                ".yaml");
    }

    String stack() {
        return stack;
    }

    List<JsonView> services() {
        return services;
    }

    DataGathering gathering() {
        return gathering;
    }

    private String key(JsonView service) {
        return StackComposeFile.key(stack, service);
    }

    void plan(ClusterContents cluster, LeaveFindings findings) throws IOException {
        ReturnedMounts mounts =
                new ReturnedMounts(cluster, context.nodeId(), context.sharedRoot(), new HashSet<>(taken));
        gathering.plan(mounts, findings);
        planImages(compare(), findings);
        planMounts(mounts, findings);
        planExports(mounts.exports(), findings);
        convert(cluster, mounts).warnings().forEach(findings::warn);
        String path = home.directory() + "/" + file;
        if (usesOwnFiles()) {
            findings.note("it runs from " + String.join(", ", home.files()));
            return;
        }
        if (home.files().isEmpty()) {
            findings.note("it gets the Compose file " + path
                    + "; a file of yours elsewhere may name older images or other data");
        } else {
            findings.warn(home.files().getFirst() + " stays unused, and it runs from " + path + ", because: "
                    + String.join("; ", differences));
        }
        if (!file.equals(ComposeHome.DEFAULT_FILE)) {
            findings.warn(
                    home.shared()
                            ? "other projects share its directory, so always add: -p " + home.project() + " -f " + file
                            : "COMPOSE_FILE is added to " + home.directory() + "/.env, so that Compose uses " + file
                                    + " unless you name other files");
        }
        if (!mounts.entries().isEmpty()) {
            findings.note(
                    "its files are written to " + String.join(", ", mounts.entries()) + " in " + home.directory());
        }
    }

    private boolean usesOwnFiles() {
        return !home.files().isEmpty() && differences.isEmpty();
    }

    /** Returns the images that the owner's files name, by service. */
    private Map<String, String> compare() throws IOException {
        if (home.files().isEmpty()) {
            return Map.of();
        }
        DeployedComparison comparison = DeployedComparison.of(
                (script, variables) -> host.skep().shell().run(script, variables, Duration.ofMinutes(10)),
                context.manager(),
                context.nodeId(),
                stack,
                home.directory(),
                home.files(),
                home.envFiles());
        differences.addAll(comparison.differences());
        return comparison.images();
    }

    private void planImages(Map<String, String> own, LeaveFindings findings) throws IOException {
        for (JsonView service : services) {
            String key = key(service);
            String reference = context.images().reference(service);
            boolean built = "".equals(own.get(key))
                    || reference.matches("localhost(:\\d+)?/" + Pattern.quote(stack + "/" + key) + ":.*");
            String wanted = built ? context.compose().builtImage(home.project(), key) : reference;
            String tag = context.images().tag(service, wanted);
            tags.put(key, tag);
            String named = own.getOrDefault(key, "");
            if (!tag.equals(ImageTagging.tagOf(wanted))) {
                findings.note("service " + key + " keeps its image as " + tag + ", because others use another "
                        + ImageTagging.tagOf(wanted));
            }
            if (named.contains("@")
                    ? !reference.endsWith(named.substring(named.indexOf('@')))
                    : !ImageTagging.tagOf(named.isEmpty() ? wanted : named).equals(tag)) {
                differences.add("service " + key + " runs " + tag);
            }
        }
    }

    private void planMounts(ReturnedMounts mounts, LeaveFindings findings) throws IOException {
        Set<String> paths = new TreeSet<>();
        for (JsonView service : services) {
            String key = key(service);
            if (hasDataPerReplica(service, mounts)) {
                findings.warn("service " + key
                        + " gets one container, with the volumes of its first replica; the others return unused");
                differences.add("each replica of " + key + " has its own data");
            } else if (service.number("Spec", "Mode", "Replicated", "Replicas") > 1
                    && !service.list("Spec", "EndpointSpec", "Ports").isEmpty()) {
                differences.add("the replicas of " + key + " share a port");
            }
            for (JsonView mount : mounts.of(key, service).mounts()) {
                String source = mount.text("Source");
                if (source.startsWith("/")
                        && !source.contains("{{")
                        && !gathering.isManaged(source)
                        && !mount.flag("BindOptions", "CreateMountpoint")) {
                    paths.add(source);
                }
                if (source.startsWith("/var/lib/skep/sockets/")) {
                    findings.warn("service " + key + " mounts the cluster's socket " + source
                            + "; give it /var/run/docker.sock afterwards");
                }
                if (!mount.text("VolumeOptions", "Subpath").isEmpty() && lacksSubpaths()) {
                    findings.block("service " + key + " mounts a part of a volume; install Docker "
                            + SUBPATH_DOCKER_VERSION + " or later");
                }
            }
        }
        host.missing(paths)
                .forEach(path ->
                        findings.block("it mounts " + path + ", which this host lacks; create, copy or mount that"));
    }

    private boolean lacksSubpaths() throws IOException {
        return !context.compose().onSkep()
                && Integer.parseInt("0" + host.call("docker_version", Map.of())) < SUBPATH_DOCKER_VERSION;
    }

    private void planExports(Map<String, String> planned, LeaveFindings findings) throws IOException {
        long bytes = 0;
        for (Map.Entry<String, String> export : planned.entrySet()) {
            long size = gathering.size(export.getKey());
            bytes += size;
            findings.note("the directory " + home.directory() + "/" + export.getValue() + " replaces volume "
                    + export.getKey() + "; its " + ByteSizes.format(size) + " are copied while the stack is down");
            if (differences.isEmpty()) {
                differences.add("the data of a relative path is in volume " + export.getKey());
            }
        }
        if (bytes > 0 && bytes > Long.parseLong(host.call("free_bytes", home, Map.of()))) {
            findings.block(home.directory() + " needs " + ByteSizes.format(bytes) + " of free space");
        }
    }

    /** Compose would give all replicas the same volume. */
    private static boolean hasDataPerReplica(JsonView service, ReturnedMounts mounts) {
        return service.number("Spec", "Mode", "Replicated", "Replicas") > 1
                && mounts.known(service).values().stream().anyMatch(volumes -> volumes.size() > 1);
    }

    private StackComposeFile convert(ClusterContents cluster, ReturnedMounts mounts) {
        List<JsonView> converted = services.stream()
                .map(service -> hasDataPerReplica(service, mounts) ? withOneReplica(service) : service)
                .toList();
        return StackComposeFile.of(stack, converted, cluster.networks(), new StackComposeFile.Target() {
            @Override
            public String hostname() {
                return cluster.node(context.nodeId()).text("Description", "Hostname");
            }

            @Override
            public String image(JsonView service) {
                return Objects.requireNonNull(tags.get(key(service)));
            }

            @Override
            public boolean hasCompleted(JsonView service) {
                return context.completed().contains(service.text("ID"));
            }

            @Override
            public List<JsonView> mounts(JsonView service) {
                return mounts.of(key(service), service).mounts();
            }
        });
    }

    private static JsonView withOneReplica(JsonView service) {
        Map<String, @Nullable Object> spec = service.fields("Spec");
        spec.put("Mode", Map.of("Replicated", Map.of("Replicas", BigDecimal.ONE)));
        Map<String, @Nullable Object> changed = service.fields();
        changed.put("Spec", spec);
        return new JsonView(changed);
    }

    /**
     * Brings the images and files to the host, while the services run. The written file is staged also if the owner's
     * files are to be used, because Compose may reject those when the cluster no longer has the stack.
     */
    ReturnedProject stage(ClusterContents gathered, Consumer<String> progress)
            throws IOException, InterruptedException {
        host.call("open_staging", home, Map.of());
        ReturnedMounts mounts = new ReturnedMounts(gathered, context.nodeId(), context.sharedRoot(), taken);
        List<ReturnedProject.Service> staged = new ArrayList<>();
        for (JsonView service : services) {
            String key = key(service);
            ReturnedMounts.OfService own = mounts.of(key, service);
            String imageId = context.images().idOnHost(context.images().reference(service));
            if (imageId.isEmpty() || !own.copies().isEmpty()) {
                imageId = fetch(service, own, progress);
            }
            staged.add(new ReturnedProject.Service(
                    service.text("ID"),
                    key,
                    ClusterContents.isScheduled(service),
                    Objects.requireNonNull(tags.get(key)),
                    imageId,
                    own.data(),
                    own.anonymous(),
                    own.copies()));
        }
        exports.putAll(mounts.exports());
        Map<String, Object> keys = new LinkedHashMap<>(convert(gathered, mounts).document());
        keys.put("name", home.project());
        JsonView document = new JsonView(JsonEncoder.tree(keys));
        if (!usesOwnFiles()) {
            requireAccepted(document);
        }
        return new ReturnedProject(
                stack,
                home,
                usesOwnFiles() && exports.isEmpty(),
                file,
                document,
                mounts.entries(),
                List.copyOf(exports.keySet()),
                staged);
    }

    private void requireAccepted(JsonView document) throws IOException {
        host.call(
                "stage_text",
                home,
                Map.of("NAME", file, "TEXT", context.compose().yaml(document)));
        String error = context.compose().run(home, List.of("-f", home.staging() + "/" + file, "config", "-q"));
        if (!error.isEmpty()) {
            throw new IOException("Docker Compose " + context.compose().version() + " rejects the file of stack "
                    + stack + ": " + error + "; install a newer version");
        }
    }

    /**
     * Has the node prepare a container, as it has the logins and secrets that no API returns. Returns its image's ID.
     */
    private String fetch(JsonView service, ReturnedMounts.OfService mounts, Consumer<String> progress)
            throws IOException, InterruptedException {
        Map<String, @Nullable Object> container =
                ClusterContents.container(service).fields();
        container.keySet().retainAll(Set.of("Command", "Args", "Env", "User", "Labels", "Secrets", "Configs"));
        container.put("Image", context.images().reference(service));
        container.put("Mounts", mounts.trees());
        Map<String, String> labels = service.texts("Spec", "Labels");
        labels.keySet().removeIf(label -> label.startsWith(SkepLabel.PREFIX));
        JsonView spec = new JsonView(Map.of(
                "Name", ClusterContents.name(service),
                "Labels", labels,
                "Mode", service.fields("Spec", "Mode"),
                "TaskTemplate",
                        Map.of(
                                "ContainerSpec",
                                container,
                                "Placement",
                                Map.of("Constraints", List.of("node.id==" + context.nodeId())))));
        try {
            return context.operations().withContainer(context.manager(), spec, progress, id -> {
                JsonView created = host.skep().api().get("/containers/" + id + "/json");
                for (Map.Entry<String, String> copy : mounts.copies().entrySet()) {
                    host.call(
                            "stage_copy",
                            home,
                            Map.of("NAME", copy.getValue(), "SOURCE", source(created, copy.getKey())));
                }
                return created.text("Image");
            });
        } catch (IOException e) {
            throw new IOException(
                    "failed to bring the image and files of service " + ClusterContents.name(service) + " to "
                            + host.name() + ": " + e.getMessage(),
                    e);
        }
    }

    private static String source(JsonView container, String target) throws IOException {
        return container.list("Mounts").stream()
                .filter(mount ->
                        MountLabels.normalized(mount.text("Destination")).equals(target))
                .map(mount -> mount.text("Source"))
                .findFirst()
                .orElseThrow(() -> new IOException("its container has no mount at " + target));
    }

    /** Fails if the stack, which is down, is no longer the one that was planned. */
    void requireUnchanged(ClusterContents now) throws IOException {
        List<JsonView> present = now.servicesOf(stack);
        if (!present.stream()
                        .map(ClusterContents::container)
                        .toList()
                        .equals(services.stream()
                                .map(ClusterContents::container)
                                .toList())
                || !present.stream().allMatch(service -> service.flag("Down"))
                || !gathering.pending(now).isEmpty()) {
            throw new IOException("stack " + stack + " has changed since the plan");
        }
    }

    /** Copies the volumes of project paths, once their services are down. */
    void export(Consumer<String> progress) throws IOException {
        for (Map.Entry<String, String> export : exports.entrySet()) {
            progress.accept("exporting volume " + export.getKey());
            String call = VolumeRoutes.EXPORT
                    .at(export.getKey())
                    .withQuery(new VolumeExportQuery(context.nodeId(), home.staging() + "/" + export.getValue(), false))
                    .uri();
            List<String> warnings = context.operations().export(context.manager(), call, progress);
            if (!warnings.isEmpty()) {
                throw new IOException("failed to export volume " + export.getKey() + ": " + warnings.getFirst());
            }
        }
        host.call("flush", home, Map.of());
    }
}

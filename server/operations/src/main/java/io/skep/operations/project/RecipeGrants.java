package io.skep.operations.project;

import com.google.common.collect.Maps;
import com.google.common.hash.Hashing;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.skep.apitypes.ApiException;
import io.skep.common.json.JsonView;
import io.skep.common.text.ControlCharacters;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.engine.gate.HeldData;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.CreateNetwork;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.volume.ExternalData;
import io.skep.engine.volume.HostPath;
import io.skep.http.DockerSnapshot;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectGrant;
import io.skep.wire.ProjectGrant.Kind;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SavedPaths;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * Lists all that a recipe gets from its host. A setting counts unless it is known to stay inside its container, so a
 * new one of the engine needs an approval by default.
 */
final class RecipeGrants {
    private static final Set<String> HARMLESS = Set.of(
            "port_bindings",
            "restart_policy",
            "auto_remove",
            "console_size",
            "cap_drop",
            "dns",
            "dns_options",
            "dns_search",
            "extra_hosts",
            "group_add",
            "publish_all_ports",
            "readonly_rootfs",
            "storage_opt",
            "tmpfs",
            "shm_size",
            "init",
            "isolation",
            "cgroupns_mode",
            "cpu_shares",
            "memory",
            "nano_cpus",
            "blkio_weight",
            "cpu_period",
            "cpu_quota",
            "cpuset_cpus",
            "cpuset_mems",
            "memory_reservation",
            "memory_swap",
            "memory_swappiness",
            "pids_limit",
            "ulimits");

    /** These are looked at one by one. */
    private static final Set<String> EXAMINED =
            Set.of("binds", "mounts", "log_config", "network_mode", "pid_mode", "ipc_mode", "resources");

    private static final Set<String> LOCAL_LOGS = Set.of("", "json-file", "local", "none", "journald");
    private static final Set<String> PRIVATE_MODES = Set.of("", "private", "shareable", "none", "default", "bridge");

    /** Every version of Docker has these two lists, or more. */
    private static final List<String> MASKED =
            List.of("/proc/acpi", "/proc/kcore", "/proc/keys", "/proc/scsi", "/proc/timer_list", "/sys/firmware");

    private static final List<String> READ_ONLY =
            List.of("/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger");

    /** A project in one of these has the owner's other files beside its own. */
    private static final Pattern HOME = Pattern.compile("/home/[^/]+|/opt|/srv|/usr/local(/[^/]+)?");

    private final ProjectRecipe recipe;
    private final DockerJson json;
    private final RecipeObjects objects;
    private final Set<ProjectGrant> grants = new LinkedHashSet<>();

    private RecipeGrants(DockerJson json, ProjectRecipe recipe) throws IOException {
        this.json = json;
        this.recipe = recipe;
        this.objects = new RecipeObjects(recipe);
    }

    /**
     * Returns the grants that a recipe needs.
     *
     * @throws IOException if it describes something other than its project
     */
    static List<ProjectGrant> of(DockerJson json, ProjectRecipe recipe) throws IOException {
        RecipeGrants found = new RecipeGrants(json, recipe);
        try {
            found.addAll();
        } catch (ApiException | IllegalArgumentException e) {
            throw new IOException("the recipe of project " + recipe.getName() + " is invalid: " + e.getMessage(), e);
        }
        return List.copyOf(found.grants);
    }

    private void add(Kind kind, String value) {
        grants.add(ProjectGrants.grant(kind, value));
    }

    private void addAll() throws IOException {
        recipe.getDataList().forEach(data -> grants.add(ProjectGrants.ofData(data.getSource())));
        recipe.getFiles().getAbsentList().forEach(path -> add(Kind.PATH, path));
        for (SavedPaths.Entry entry : recipe.getFiles().getEntriesList()) {
            // An entry without content creates only missing directories, as a mount would.
            add(
                    entry.getTar().isEmpty() ? Kind.READ : Kind.PATH,
                    entry.getTar().isEmpty() ? entry.getPath().replaceFirst("/-$", "") : entry.getPath());
        }
        recipe.getSharesList().forEach(share -> add(Kind.SHARE, share));
        recipe.getImagesList().forEach(image -> image.getNamesList().forEach(name -> grants.add(ofImage(name))));
        for (JsonView volume : objects.volumes()) {
            CreateVolume request = objects.volumeRequest(volume.text("Name"));
            add(Kind.VOLUME, request.getName());
            addDriver("volume " + request.getName(), request.getDriver(), "local", request.getDriverOptsMap());
            if (request.getDriverOptsOrDefault("device", "").startsWith("/")) {
                add(Kind.MOUNT, MountLabels.normalized(request.getDriverOptsOrThrow("device")));
            }
        }
        for (ProjectBackup.Network network : recipe.getNetworksList()) {
            CreateNetwork request = RecipeObjects.request(json, network);
            require(
                    network.getId().matches("[0-9a-f]{64}")
                            && List.of("", "local").contains(request.getScope())
                            && !request.hasConfigFrom(),
                    "network " + request.getName());
            add(Kind.NETWORK, request.getName());
            addDriver(
                    "network " + request.getName(),
                    request.getDriver(),
                    "bridge",
                    Maps.filterKeys(
                            request.getOptionsMap(), key -> !key.matches("com\\.docker\\.network\\.enable_ipv[46]")));
        }
        for (JsonView container : objects.containers()) {
            addContainer(container, objects.request(json, container));
        }
    }

    /** Returns the grant for setting a tag. */
    static ProjectGrant ofImage(String name) {
        return ProjectGrants.grant(Kind.IMAGE, name.replaceFirst("@.*", "").replaceFirst(":[^/]*$", ""));
    }

    private static void require(boolean valid, String what) {
        if (!valid) {
            throw new IllegalArgumentException(ControlCharacters.escape(what) + " does not belong to it");
        }
    }

    /** The options may have a password, which must stay out of Raft. */
    private void addDriver(String subject, String driver, String usual, Map<String, String> options) {
        if (!List.of("", usual).contains(driver) || !options.isEmpty()) {
            add(
                    Kind.OPTION,
                    subject + " with the driver " + (driver.isEmpty() ? usual : driver)
                            + (options.isEmpty()
                                    ? ""
                                    : " and the options " + String.join(" ", new TreeSet<>(options.keySet()))
                                            + fingerprint(new TreeMap<>(options))));
        }
    }

    private static String fingerprint(Object value) {
        return " ("
                + Hashing.sha256()
                        .hashString(value.toString(), StandardCharsets.UTF_8)
                        .toString()
                        .substring(0, 24) + ")";
    }

    private void addContainer(JsonView container, CreateContainer request) {
        String name = DockerSnapshot.name(container);
        ContainerRecord record = ContainerRecord.newBuilder()
                .setName(name)
                .setConfig(request.getConfig())
                .setHostConfig(request.getHostConfig())
                .build();
        require(
                container.text("Id").matches("[0-9a-f]{64}")
                        && !request.hasOrigin()
                        && !request.getForDrill()
                        && ProjectInstaller.belongsTo(recipe.getName(), record)
                        && HeldData.projectOf(record).equals(recipe.getName())
                        && recipe.getImagesList().stream()
                                .anyMatch(image -> image.getId().matches("sha256:[0-9a-f]{64}")
                                        && image.getId()
                                                .equals(request.getConfig().getImage())),
                "container " + name);
        HostConfig host = request.getHostConfig();
        for (String bind : host.getBindsList()) {
            String[] parts = bind.split(":", -1);
            List<String> options = parts.length > 2 ? List.of(parts[2].split(",", -1)) : List.of();
            addMount(parts[0], options.contains("ro"), options.contains("shared") || options.contains("rshared"));
        }
        for (Mount mount : host.getMountsList()) {
            switch (mount.getType()) {
                case "bind", "volume" ->
                    addMount(
                            mount.getSource(),
                            mount.getReadOnly(),
                            mount.getBindOptions().getPropagation().endsWith("shared"));
                case "tmpfs" -> {}
                default -> add(Kind.OPTION, "a mount of the " + mount.getType() + " " + mount.getSource());
            }
            addDriver(
                    "volume " + mount.getSource(),
                    mount.getVolumeOptions().getDriverConfig().getName(),
                    "local",
                    mount.getVolumeOptions().getDriverConfig().getOptionsMap());
        }
        if (!LOCAL_LOGS.contains(host.getLogConfig().getType())) {
            addDriver(
                    "logs",
                    host.getLogConfig().getType(),
                    "",
                    host.getLogConfig().getConfigMap());
        }
        request.getNetworkingConfig().getEndpointsConfigMap().keySet().forEach(network -> addMode("network", network));
        addMode("network", host.getNetworkMode());
        addMode("pid", host.getPidMode());
        addMode("ipc", host.getIpcMode());
        addSettings(host.getResources());
        addSettings(withoutDefaults(host));
    }

    /** The engine records its defaults in each container. */
    private static HostConfig withoutDefaults(HostConfig host) {
        HostConfig.Builder rest = host.toBuilder();
        rest.clearSecurityOpt()
                .addAllSecurityOpt(host.getSecurityOptList().stream()
                        .filter(option -> !option.matches("no-new-privileges([:=]true)?"))
                        .toList());
        if ((host.getMaskedPaths().getValuesList().containsAll(MASKED)
                        && host.getReadonlyPaths().getValuesList().containsAll(READ_ONLY))
                || host.getPrivileged()) {
            rest.clearMaskedPaths().clearReadonlyPaths();
        }
        if (host.getOomScoreAdj() > 0) {
            rest.clearOomScoreAdj();
        }
        return rest.build();
    }

    private void addMount(String source, boolean readOnly, boolean propagates) {
        if (propagates) {
            add(Kind.OPTION, "a shared propagation of " + source);
        }
        if (source.startsWith("/")) {
            // Behind a link, ".." leads to another place than in the normalized path.
            require(!source.matches(".*/\\.\\.(/.*)?"), source);
            add(readOnly ? Kind.READ : Kind.MOUNT, MountLabels.normalized(source));
        } else if (!source.isEmpty()) {
            add(Kind.VOLUME, source);
        }
    }

    private void addMode(String namespace, String mode) {
        if (mode.startsWith("container:")) {
            String other = mode.substring("container:".length());
            if (objects.containers().stream()
                    .noneMatch(own -> DockerSnapshot.name(own).equals(other))) {
                add(Kind.CONTAINER, other);
            }
        } else if (!PRIVATE_MODES.contains(mode)) {
            add(
                    mode.equals("host") ? Kind.OPTION : Kind.NETWORK,
                    mode.equals("host") ? "the host's " + namespace + " namespace" : mode);
        }
    }

    private void addSettings(Message settings) {
        settings.getAllFields().forEach((field, value) -> {
            if (!HARMLESS.contains(field.getName())
                    && !EXAMINED.contains(field.getName())
                    && !Boolean.FALSE.equals(value)) {
                for (Object each : value instanceof List<?> list ? list : List.of(value)) {
                    String text = each instanceof Message message
                            ? TextFormat.printer()
                                    .emittingSingleLine(true)
                                    .printToString(message)
                                    .strip()
                            : each.toString();
                    add(
                            Kind.OPTION,
                            field.getName()
                                    + (Boolean.TRUE.equals(each)
                                            ? ""
                                            : " "
                                                    + (text.length() > 120
                                                            ? fingerprint(text).strip()
                                                            : text)));
                }
            }
        });
    }

    /** Returns the grants to approve for a recipe on its own host: few, and with room for the project's next files. */
    static List<ProjectGrant> toApprove(DockerJson json, ProjectRecipe recipe) throws IOException {
        List<ProjectGrant> all = new ArrayList<>(of(json, recipe));
        String directory = recipe.getDirectory();
        if (!directory.isEmpty()
                && MountLabels.isReplaceable(directory)
                && !HOME.matcher(directory).matches()) {
            all.add(ProjectGrants.grant(Kind.PATH, directory));
        }
        for (ProjectGrant grant : List.copyOf(all)) {
            String real =
                    isPath(grant) ? HostPath.resolve(Path.of(grant.getValue())).toString() : grant.getValue();
            if (grant.getKind() != Kind.PATH || MountLabels.isReplaceable(real)) {
                all.add(grant.toBuilder().setValue(real).build());
            }
        }
        all.sort(Comparator.comparingInt(ProjectGrant::getKindValue).thenComparing(ProjectGrant::getValue));
        List<ProjectGrant> approved = new ArrayList<>();
        for (ProjectGrant grant : all) {
            if (!new ProjectGrants(recipe.getName(), approved).covers(grant)) {
                approved.add(grant);
            }
        }
        return approved;
    }

    private static boolean isPath(ProjectGrant grant) {
        return List.of(Kind.PATH, Kind.MOUNT, Kind.READ).contains(grant.getKind());
    }

    /** Fails if a link on this host leads a recipe out of its approved paths. A copy can bring such a link. */
    static void requireRealPaths(DockerJson json, ProjectRecipe recipe, ProjectGrants approval) throws IOException {
        List<ProjectGrant> real = new ArrayList<>(approval.approved());
        for (ProjectGrant root : approval.roots(Kind.READ).toList()) {
            Path path = Path.of(root.getValue());
            Path resolved = root.getKind() == Kind.PATH
                    ? HostPath.resolve(Objects.requireNonNullElse(path.getParent(), path))
                            .resolve(Objects.toString(path.getFileName(), ""))
                    : HostPath.resolve(path);
            real.add(root.toBuilder().setValue(resolved.toString()).build());
        }
        for (ProjectRecipe.Data data : recipe.getDataList()) {
            Path resolved = data.getSource().startsWith("/") ? HostPath.resolve(Path.of(data.getSource())) : null;
            if (resolved != null && ExternalData.isData(resolved)) {
                real.add(ProjectGrants.ofData(resolved.toString()));
            }
        }
        ProjectGrants here = new ProjectGrants(approval.project(), real);
        for (ProjectGrant grant : of(json, recipe)) {
            String resolved =
                    isPath(grant) ? HostPath.resolve(Path.of(grant.getValue())).toString() : "";
            if (isPath(grant)
                    && !here.covers(grant.toBuilder().setValue(resolved).build())) {
                throw new IOException(
                        grant.getValue() + " leads to " + resolved + " on this node, which is not approved for project "
                                + recipe.getName() + "; remove that symbolic link, or use a bind mount in its place");
            }
        }
    }
}

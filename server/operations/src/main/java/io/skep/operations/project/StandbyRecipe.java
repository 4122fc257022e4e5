package io.skep.operations.project;

import io.skep.agent.HostDescription;
import io.skep.common.container.ProjectMember;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.network.Subnet;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.ProjectGrants;
import io.skep.engine.Engine;
import io.skep.engine.container.Container;
import io.skep.engine.gate.HeldData;
import io.skep.engine.project.LocalProject;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.task.data.periodic.ProjectCopies;
import io.skep.wire.ProjectActivity;
import io.skep.wire.ProjectGrant;
import io.skep.wire.ProjectRecipe;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A recipe that another node has sent, and this node's checks of it. */
record StandbyRecipe(Engine engine, DockerJson json, ProjectRecipe recipe) {
    /**
     * Fails unless all that the recipe would do to this host is approved.
     *
     * @param uids those of the set's records
     */
    void requireApproved(ProjectGrants approval, Set<String> uids) throws IOException {
        List<ProjectGrant> needed = RecipeGrants.of(json, recipe);
        String refusal = approval.refusal(needed);
        if (refusal != null) {
            throw new ProjectCopies.UnapprovedException(refusal);
        }
        RecipeGrants.requireRealPaths(json, recipe, approval);
        List<String> left = new ProjectStandings(engine).read(recipe.getName()).getLeftDataList();
        for (ProjectGrant grant : needed) {
            Volume volume = grant.getKind() == ProjectGrant.Kind.VOLUME
                    ? engine.volumes().find(grant.getValue())
                    : null;
            if (volume != null
                    && !approval.approved().contains(grant)
                    && !left.contains(volume.getName())
                    && isForeign(volume, uids)) {
                throw new IOException("its volume " + volume.getName()
                        + " belongs to another app; rename one of them, or choose another standby");
            }
        }
    }

    /** The prefix of a name is no proof: {@code shop_test_db} may be of the project {@code shop_test}. */
    private boolean isForeign(Volume volume, Set<String> uids) throws IOException {
        VolumeGeneration mark = VolumeGeneration.of(volume);
        return (mark == null || !uids.contains(mark.uid()))
                && !volume.getLabelsOrDefault(ProjectMember.PROJECT, "").equals(recipe.getName())
                && (mark != null
                        || volume.containsLabels(ProjectMember.PROJECT)
                        || volume.containsLabels(StackLabels.NAMESPACE)
                        || otherUser(volume.getName()) != null);
    }

    /** Returns a container of another app that mounts a volume or a host path, or something in it. */
    private @Nullable Container otherUser(String source) {
        return engine.containers()
                .find(record -> !HeldData.projectOf(record).equals(recipe.getName())
                        && record.getMountsList().stream()
                                .anyMatch(mount -> MountLabels.isWithin(
                                        mount.getName().isEmpty() ? mount.getSource() : mount.getName(), source)));
    }

    /**
     * Returns why this node could not start the project, or an empty string.
     *
     * @param known whether the project's containers here, if any, are from an earlier stay
     */
    String problem(List<ProjectRecipe> set, boolean known) throws IOException, InterruptedException {
        String name = recipe.getName();
        if (!known && LocalProject.named(engine.containers(), name).isPresent()) {
            return "it has a project " + name + " of its own; remove that, or choose another standby";
        } else if (!recipe.getArchitecture().equals(HostDescription.platform().getArchitecture())) {
            return "it has another architecture than the images; choose another standby";
        }
        List<String> missing = new ArrayList<>(RecipeNeeds.missing(engine, recipe, "copy", set));
        if (recipe.getActivity() != ProjectActivity.PROJECT_DOWN) {
            recipe.getImagesList().stream()
                    .filter(image -> !engine.images().queries().has(image.getId()))
                    .forEach(image -> missing.add(
                            "image " + String.join(", ", image.getNamesList()) + "; the next pass brings it"));
        }
        Set<String> arriving = set.stream().map(ProjectRecipe::getName).collect(Collectors.toSet());
        for (ProjectRecipe.Data data : recipe.getDataList()) {
            Container user = otherUser(data.getSource());
            if (user != null && !user.record().hasOrigin() && !arriving.contains(HeldData.projectOf(user.record()))) {
                missing.add(data.getSource() + ", which container "
                        + user.record().getName() + " uses; remove that, or choose another standby");
            }
        }
        addNetworks(missing);
        return missing.isEmpty() ? "" : "project " + name + " needs " + String.join("; and ", missing);
    }

    /** A network gets another subnet if its own is taken, which only a fixed address rules out. */
    private void addNetworks(List<String> missing) throws IOException {
        RecipeObjects objects = new RecipeObjects(recipe);
        for (JsonView container : objects.containers()) {
            objects.request(json, container)
                    .getNetworkingConfig()
                    .getEndpointsConfigMap()
                    .forEach((network, endpoint) -> {
                        String address = endpoint.getIpamConfig().getIpv4Address();
                        engine.networks().all().stream()
                                .filter(other ->
                                        !address.isEmpty() && !other.getName().equals(network))
                                .filter(other -> other.getIpam().getConfigList().stream()
                                        .anyMatch(range -> !range.getSubnet().isEmpty()
                                                && Subnet.parse(range.getSubnet())
                                                        .contains(Subnet.address(address))))
                                .forEach(other -> missing.add("the address " + address + ", which is in network "
                                        + other.getName() + "; give one of them another subnet"));
                    });
        }
    }
}

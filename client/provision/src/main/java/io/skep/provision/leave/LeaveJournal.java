package io.skep.provision.leave;

import io.skep.common.adopt.MovedVolume;
import io.skep.common.adopt.ReturnRequest;
import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The progress of a departure. It is stored on the host before anything stops, so that any computer can resume it.
 *
 * @param running the IDs of the services that ran
 * @param completed the IDs of the services that had run to their end
 * @param projects empty until their services are down and their data is in place
 * @param networks those that a project uses without owning them
 * @param volumes those that Docker gets
 */
public record LeaveJournal(
        Stage stage,
        LeaveRequest request,
        String nodeId,
        boolean endsCluster,
        List<String> running,
        List<String> completed,
        List<ReturnedProject> projects,
        List<JsonView> networks,
        List<MovedVolume> volumes) {

    /** The step that may have begun. */
    public enum Stage {
        /** The cluster still has everything, so a resumed run plans again. */
        STOPPING,
        /** The host changes to Docker, or the stacks are removed. */
        SWITCHING,
        CREATING,
        STARTING,
        /** The cluster has forgotten the host. */
        FINISHING
    }

    LeaveJournal at(Stage next) {
        return new LeaveJournal(next, request, nodeId, endsCluster, running, completed, projects, networks, volumes);
    }

    LeaveJournal with(List<ReturnedProject> changed, List<MovedVolume> handed) {
        return new LeaveJournal(stage, request, nodeId, endsCluster, running, completed, changed, networks, handed);
    }

    LeaveJournal with(ReturnedProject changed) {
        return with(
                projects.stream()
                        .map(each -> each.stack().equals(changed.stack()) ? changed : each)
                        .toList(),
                volumes);
    }

    /** Returns the image IDs by their tags. */
    Map<String, String> images() {
        Map<String, String> images = new TreeMap<>();
        projects.forEach(
                project -> project.services().forEach(service -> images.put(service.tag(), service.imageId())));
        return images;
    }

    ReturnRequest handover() {
        return new ReturnRequest(
                volumes,
                images(),
                projects.stream().map(project -> project.home().project()).toList());
    }
}

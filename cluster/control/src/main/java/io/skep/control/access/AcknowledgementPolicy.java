package io.skep.control.access;

import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Acknowledgement;
import io.skep.wire.ChangeAcknowledgements;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.stream.Stream;

/**
 * Decides who sees and changes an acknowledgement. It silences a finding for everybody, so operators get only their own
 * objects.
 */
public final class AcknowledgementPolicy {
    private AcknowledgementPolicy() {}

    public static boolean mayChange(ClusterState state, CallerPermissions rights, Acknowledgement acknowledgement) {
        return role(state, rights, acknowledgement).getNumber() >= Role.OPERATOR_VALUE;
    }

    public static boolean maySee(ClusterState state, CallerPermissions rights, Acknowledgement acknowledgement) {
        return acknowledgement.getAllSubjects()
                || role(state, rights, acknowledgement) != Role.NONE
                || (acknowledgement.getSubjectType().equals("node")
                        && AuthorizedView.of(state, rights).nodes().get(acknowledgement.getSubjectId()) != null);
    }

    static boolean allows(ClusterState state, CallerPermissions rights, ChangeAcknowledgements change) {
        return Stream.concat(change.getAddList().stream(), change.getRemoveList().stream())
                .allMatch(each -> mayChange(state, rights, each));
    }

    private static Role role(ClusterState state, CallerPermissions rights, Acknowledgement acknowledgement) {
        if (rights.isAdministrator()) {
            return Role.ADMIN;
        }
        String id = acknowledgement.getSubjectId();
        return switch (acknowledgement.getAllSubjects() ? "" : acknowledgement.getSubjectType()) {
            case "stack" -> rights.roleForStack(id);
            case "service" -> {
                Service service = state.services().get(id);
                yield service == null
                        ? Role.NONE
                        : rights.roleFor(service.getSpec().getAnnotations());
            }
            case "volume" -> {
                VolumeRecord volume = state.volumes().get(id);
                yield volume == null ? Role.NONE : rights.roleFor(volume);
            }
            default -> Role.NONE;
        };
    }
}

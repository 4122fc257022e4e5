package io.skep.control.model;

import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads which services a node has to be ready to start, and what its checks have found. */
public final class StandbyDuties {
    private static final Comparator<StandbyDuty> BY_SERVICE = Comparator.comparing(StandbyDuty::getServiceId);

    private StandbyDuties() {}

    /** Returns a node's duty for any version of a service, or null. */
    public static @Nullable StandbyDuty duty(@Nullable Node node, String serviceId) {
        if (node == null || node.getStandbyDutiesCount() == 0) {
            return null;
        }
        StandbyDuty key = StandbyDuty.newBuilder().setServiceId(serviceId).build();
        int index = Collections.binarySearch(node.getStandbyDutiesList(), key, BY_SERVICE);
        return index < 0 ? null : node.getStandbyDuties(index);
    }

    /** Returns a node's check of a service's current version, or null if it has made none. */
    public static @Nullable StandbyCheck check(@Nullable Node node, Service service) {
        StandbyDuty duty = duty(node, service.getId());
        if (node == null
                || duty == null
                || duty.getSpecVersion() != service.getSpecVersion().getIndex()) {
            return null;
        }
        List<StandbyCheck> checks = node.getDescription().getStandbyChecksList();
        int index = Collections.binarySearch(
                checks,
                StandbyCheck.newBuilder().setDuty(duty).build(),
                Comparator.comparing(StandbyCheck::getDuty, BY_SERVICE));
        return index >= 0 && checks.get(index).getDuty().equals(duty) ? checks.get(index) : null;
    }

    /** Returns why a node has found that it could not start a service, or the empty string. */
    public static String problem(@Nullable Node node, Service service) {
        StandbyCheck check = check(node, service);
        return check == null ? "" : check.getProblem();
    }

    /** Returns whether a node has confirmed that it could start a service, with the image that its tasks run. */
    public static boolean isConfirmed(@Nullable Node node, Service service) {
        StandbyCheck check = check(node, service);
        return check != null && check.getProblem().isEmpty() && !hasOtherImage(check);
    }

    public static boolean hasOtherImage(StandbyCheck check) {
        return !check.getDuty().getImageId().isEmpty()
                && !check.getDuty().getImageId().equals(check.getImageId());
    }
}

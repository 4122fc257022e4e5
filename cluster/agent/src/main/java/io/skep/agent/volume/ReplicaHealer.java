package io.skep.agent.volume;

import io.skep.agent.exec.ReplicaDevice;
import io.skep.agent.exec.ReplicaDevice.Checked;
import io.skep.common.text.ByteSizes;
import io.skep.wire.ReplicaHealth;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaRepair;
import io.skep.wire.ReplicaRepair.Phase;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A primary's decisions about comparisons and repairs. ext4 has no checksums for the contents of files, so the
 * standby's blocks are overwritten only with evidence that they are the damaged ones, or by an administrator's choice.
 */
final class ReplicaHealer {
    private final ReplicaDevice device;
    private boolean suspicious;
    private ReplicaRepair repair = ReplicaRepair.getDefaultInstance();
    private @Nullable ReplicaRepair outcome;
    private boolean primaryChosen;
    private long overwrittenBytes;

    ReplicaHealer(ReplicaDevice device) {
        this.device = device;
    }

    /** Returns whether the file system has to stay unmounted. */
    static boolean isChecking(ReplicaPair pair) {
        return pair.getRepair().getPhase() == Phase.CHECKING;
    }

    /** Takes an order, and begins a comparison if there is a new reason for one. */
    void follow(ReplicaPair pair) {
        boolean damaged =
                pair.getPrimaryHealth().getDamaged() || pair.getStandbyHealth().getDamaged();
        boolean changed = !pair.getRepair().equals(repair);
        if (changed) {
            repair = pair.getRepair();
            outcome = null;
            primaryChosen = repair.getKeepPrimary();
            overwrittenBytes = 0;
        }
        if ((damaged && !suspicious) || (changed && isComparing())) {
            device.compareNow();
        }
        suspicious = damaged;
    }

    private boolean isComparing() {
        return repair.getNumber() > 0 && repair.getPhase() == Phase.COMPARING;
    }

    /** Returns the phase that the repair is to enter, until an order shows that it has. */
    @Nullable
    ReplicaRepair outcome() {
        return outcome;
    }

    /**
     * Takes one step, and returns whether the differing blocks of the standby are to be overwritten now.
     *
     * @param health as of this step
     */
    boolean step(ReplicaOrder order, ReplicaHealth health, boolean inSync, boolean mounted) throws IOException {
        boolean checking = isChecking(order.getPair());
        try {
            boolean compared = !checking && device.compare();
            if (compared
                    && mounted
                    && health.getDifferingBytes() > 0
                    && !health.getDamaged()
                    && order.getPair().getStandbyHealth().getDamaged()) {
                return true;
            } else if (outcome != null || !(checking || isComparing())) {
                return false;
            } else if (!inSync && !primaryChosen && !order.getPeerId().isEmpty()) {
                enter(
                        Phase.FAILED,
                        "its standby, which may have the intact copy, is not in sync ;"
                                + " wait for it, or choose the owner's copy with --from");
            } else if (checking) {
                return check(health, inSync);
            } else if (compared && health.getDifferingBytes() > 0 && !primaryChosen && health.getDamaged()) {
                failAsDamaged();
            } else if (compared && health.getDifferingBytes() > 0 && !primaryChosen && !device.differsOutsideFiles()) {
                enter(Phase.FAILED, "its copies differ, and nothing shows which one is right");
            } else if (compared || !inSync) {
                enter(Phase.STOPPING, "");
            }
        } catch (IOException e) {
            if (!checking && !isComparing()) {
                throw e;
            }
            enter(Phase.FAILED, String.valueOf(e.getMessage()));
        }
        return false;
    }

    private boolean check(ReplicaHealth health, boolean inSync) throws IOException {
        if (health.getDifferingBytes() > 0 && !primaryChosen) {
            Checked checked = device.check(false);
            primaryChosen = checked != null && checked.sound();
            if (checked != null && !checked.sound()) {
                failAsDamaged();
            }
            return false;
        } else if (health.getDifferingBytes() > 0 && inSync) {
            overwrittenBytes = health.getDifferingBytes();
            return true;
        }
        Checked checked = device.check(true);
        if (checked != null) {
            String copied = overwrittenBytes == 0
                    ? ""
                    : ByteSizes.format(overwrittenBytes) + " of the standby's copy are replaced; ";
            enter(checked.sound() ? Phase.SUCCEEDED : Phase.FAILED, copied + checked.text());
        }
        return false;
    }

    private void failAsDamaged() {
        enter(
                Phase.FAILED,
                "its copies differ, and the owner's has errors, so the standby's is probably the intact one");
    }

    private void enter(Phase phase, String result) {
        outcome = repair.toBuilder().setPhase(phase).setResult(result).build();
    }
}

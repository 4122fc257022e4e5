package io.skep.backup.mount;

import io.skep.apitypes.backup.BackupOverview.Protection;
import io.skep.apitypes.finding.Hint;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import java.util.List;

/**
 * The backup coverage of one mount of a service.
 *
 * @param source the mount source, such as "volume data" or "bind /srv/data"
 * @param reason explains the protection; may be empty
 * @param hints how to protect an unprotected mount
 */
public record MountStatus(
        Service service, String target, String source, Protection protection, String reason, List<Hint> hints) {
    static final String NOT_YET = "it has no backup yet";

    public String serviceName() {
        return DisplayFormat.serviceName(service);
    }

    /** Returns whether no run would save it. */
    public boolean isMissed() {
        return isUnprotected() && !reason.equals(NOT_YET);
    }

    public boolean isUnprotected() {
        return protection == Protection.UNPROTECTED;
    }
}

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
    public String serviceName() {
        return DisplayFormat.serviceName(service);
    }

    public boolean isUnprotected() {
        return protection == Protection.UNPROTECTED;
    }
}

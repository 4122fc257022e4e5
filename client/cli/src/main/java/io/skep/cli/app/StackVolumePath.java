package io.skep.cli.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** A path of a stack, as the pinned volume that has it and its place in that. */
record StackVolumePath(VolumeDetails volume, String inside) {
    /** @param path as in {@link AppRestoreCommand#PATH_HELP} */
    static Optional<StackVolumePath> find(ApiClient api, AppSummary stack, String path) throws IOException {
        Map<String, VolumeDetails> roots = new TreeMap<>(Comparator.reverseOrder());
        for (VolumeDetails volume : api.call(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(true, false)))
                .volumes()) {
            if (!Collections.disjoint(volume.services(), stack.services())) {
                roots.put(volume.hostPath().isEmpty() ? volume.name() : volume.hostPath(), volume);
            }
        }
        List<String> relative =
                roots.keySet().stream().filter(root -> root.startsWith("/")).toList();
        for (BackupOverview.Mount mount : api.call(BackupRoutes.STATUS.at()).mounts()) {
            VolumeDetails volume = roots.get(mount.source().replaceFirst("^\\w+ ", ""));
            if (volume != null && stack.services().contains(mount.service())) {
                roots.putIfAbsent(mount.target(), volume);
            }
        }
        // A stack does not record its directory, so a relative path starts at a host path's last part, if that is
        // unique.
        relative.stream()
                .collect(Collectors.groupingBy(root -> root.replaceFirst(".*/", "")))
                .forEach((last, named) -> {
                    if (named.size() == 1) {
                        roots.putIfAbsent(last, Objects.requireNonNull(roots.get(named.getFirst())));
                    }
                });
        String plain = path.replaceFirst("^\\./", "");
        return roots.entrySet().stream()
                .filter(root -> plain.startsWith(root.getKey() + "/"))
                .findFirst()
                .map(root -> new StackVolumePath(
                        root.getValue(), plain.substring(root.getKey().length() + 1)));
    }
}

package io.skep.api.swarm;

import com.google.protobuf.ByteString;
import io.skep.api.http.Router;
import io.skep.apitypes.cluster.ClusterRoutes;
import io.skep.apitypes.cluster.DeclaredSettings;
import io.skep.common.json.JsonView;
import io.skep.control.model.Lookups;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.yaml.YamlReader;
import io.skep.yaml.YamlValue;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.GZIPInputStream;

/** {@code GET /skep/declared-settings}: reads the keys of the {@code cluster.yaml} among the owner's files. */
public final class DeclaredSettingsEndpoint {
    private static final String FILE = "cluster.yaml";
    private static final List<String> SECTIONS =
            List.of("backup", "notifications", "proxy", "registry", "stacks", "updates");
    private static final int BYTES_MAX = 16 << 20;

    private final ClusterProvider asCaller;
    private final ClusterProvider unfiltered;

    public DeclaredSettingsEndpoint(ClusterProvider asCaller, ClusterProvider unfiltered) {
        this.asCaller = asCaller;
        this.unfiltered = unfiltered;
    }

    public void addTo(Router router) {
        router.add(ClusterRoutes.DECLARED, _ -> new DeclaredSettings(visibleSections()));
    }

    private Map<String, List<String>> visibleSections() {
        ClusterState visible = asCaller.cluster().read();
        Map<String, List<String>> sections = sections(
                Lookups.requireCluster(unfiltered.cluster().localState()).getOwnerFiles());
        if (!visible.followedStacks().isUnfiltered()) {
            sections.keySet().retainAll(List.of("stacks"));
            sections.replaceAll((_, names) -> names.stream()
                    .filter(name -> visible.followedStacks().get(name) != null)
                    .toList());
        }
        return sections;
    }

    private static Map<String, List<String>> sections(ByteString ownerFiles) {
        Map<String, List<String>> sections = new TreeMap<>();
        try (InputStream in = new GZIPInputStream(ownerFiles.newInput())) {
            byte[] content = JsonView.read(in.readNBytes(BYTES_MAX)).text(FILE).getBytes(StandardCharsets.ISO_8859_1);
            YamlValue.Mapping file = YamlReader.parse(FILE, content).asMapping(FILE);
            for (String name : SECTIONS) {
                YamlValue section = file.get(name);
                if (section != null) {
                    sections.put(
                            name,
                            section instanceof YamlValue.Mapping keys
                                    ? List.copyOf(keys.members().keySet())
                                    : List.of());
                }
            }
        } catch (IOException _) {
            // The cluster has no files, or not those of skep cluster apply. The error could quote them.
        }
        return sections;
    }
}

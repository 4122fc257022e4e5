package io.skep.engine.device;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.engine.record.DeviceRequest;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.StringList;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CdiSpecsTest {
    private final Path root;
    private final CdiSpecs specs;

    CdiSpecsTest(@TempDir Path root) {
        this.root = root;
        this.specs = new CdiSpecs(List.of(root.resolve("etc"), root.resolve("run")));
    }

    /** Writes a spec in which each device sets the variable DEVICE to its name, and the spec sets FILE. */
    private void write(String file, String kind, String... devices) throws IOException {
        StringBuilder text = new StringBuilder("cdiVersion: 0.6.0\nkind: " + kind + "\n");
        text.append("containerEdits: {env: [FILE=").append(file).append("]}\ndevices:\n");
        for (String device : devices) {
            text.append("- {name: '%s', containerEdits: {env: ['DEVICE=%s']}}\n".formatted(device, device));
        }
        Files.createDirectories(root.resolve(file).getParent());
        Files.writeString(root.resolve(file), text);
    }

    private List<String> cdi(String... names) {
        return specs.resolve(List.of(DeviceRequest.newBuilder()
                        .setDriver("cdi")
                        .addAllDeviceIds(List.of(names))
                        .build()))
                .environment();
    }

    private List<String> gpus(String driver, int count, String... ids) {
        return specs.resolve(List.of(DeviceRequest.newBuilder()
                        .setDriver(driver)
                        .setCount(count)
                        .addAllDeviceIds(List.of(ids))
                        .addCapabilities(StringList.newBuilder().addValues("gpu"))
                        .build()))
                .environment();
    }

    @Test
    void aLaterDirectoryWinsAndAConflictInOneIsAnError() throws IOException {
        write("etc/a.yaml", "acme.example/x", "one", "two");
        assertThat(cdi("acme.example/x=one", "acme.example/x=two"))
                .containsExactly("FILE=etc/a.yaml", "DEVICE=one", "DEVICE=two");

        write("run/a.yaml", "acme.example/x", "one");
        write("etc/b.yaml", "acme.example/x", "two");
        assertThat(cdi("acme.example/x=one")).containsExactly("FILE=run/a.yaml", "DEVICE=one");
        assertThatThrownBy(() -> cdi("acme.example/x=two"))
                .hasMessageContaining("b.yaml: device acme.example/x=two is also defined in");

        write("etc/b.yaml", "acme.example/x", "three");
        assertThat(specs.names()).containsExactly("acme.example/x=one", "acme.example/x=three", "acme.example/x=two");
    }

    @Test
    void countsEachGpuOnce() throws IOException {
        write("etc/a.yaml", "intel.com/gpu", "card0");
        assertThat(gpus("", -1)).containsExactly("FILE=etc/a.yaml", "DEVICE=card0");

        write("etc/n.yaml", "nvidia.com/gpu", "0", "1", "1:0", "GPU-aa", "GPU-bb", "all");
        assertThat(specs.catalog().gpuCount()).isEqualTo(2);
        assertThat(gpus("", -1)).containsExactly("FILE=etc/n.yaml", "DEVICE=all");
        assertThat(gpus("nvidia", 2)).containsExactly("FILE=etc/n.yaml", "DEVICE=0", "DEVICE=1");
        assertThat(gpus("", 0, "GPU-bb")).endsWith("DEVICE=GPU-bb");
        assertThat(gpus("intel", 1)).endsWith("DEVICE=card0");
        assertThatThrownBy(() -> gpus("", 3)).hasMessageStartingWith("cannot provide 3 GPUs: this host has 2");
        assertThatThrownBy(() -> gpus("amd", 1)).hasMessageStartingWith("could not select device driver \"amd\"");
    }

    private List<String> nvidiaRuntime(HostConfig host, String... environment) {
        return specs.resolve(NvidiaRuntime.withGpus(host, List.of(environment), specs)
                        .getResources()
                        .getDeviceRequestsList())
                .environment();
    }

    @Test
    void theNvidiaRuntimeTakesTheGpusThatTheEnvironmentNames() throws IOException {
        HostConfig host = HostConfig.getDefaultInstance();
        write("etc/a.yaml", "intel.com/gpu", "card0");
        assertThatThrownBy(() -> nvidiaRuntime(host)).hasMessageContaining("nvidia-ctk cdi generate");

        write("etc/n.yaml", "nvidia.com/gpu", "0", "1", "GPU-aa", "all");
        assertThat(nvidiaRuntime(host)).isEmpty();
        assertThat(nvidiaRuntime(host, "NVIDIA_VISIBLE_DEVICES=void")).isEmpty();
        assertThat(nvidiaRuntime(host, "NVIDIA_VISIBLE_DEVICES=all")).containsExactly("FILE=etc/n.yaml", "DEVICE=all");
        assertThat(nvidiaRuntime(host, "NVIDIA_VISIBLE_DEVICES=1, nvidia.com/gpu=GPU-aa"))
                .containsExactly("FILE=etc/n.yaml", "DEVICE=1", "DEVICE=GPU-aa");

        HostConfig.Builder oneGpu = host.toBuilder();
        oneGpu.getResourcesBuilder()
                .addDeviceRequestsBuilder()
                .setDriver("nvidia")
                .setCount(1);
        assertThat(nvidiaRuntime(oneGpu.build(), "NVIDIA_VISIBLE_DEVICES=all"))
                .containsExactly("FILE=etc/n.yaml", "DEVICE=0");
    }

    @Test
    void readsJsonAsWindowsEditorsSaveIt() throws IOException {
        Files.createDirectories(root.resolve("etc"));
        Files.writeString(
                root.resolve("etc/a.json"),
                "{\r\n\t\"cdiVersion\":\"1.0.0\",\"kind\":\"acme.example\\/x\",\r\n\t\"devices\":[{\"name\":\"one\","
                        + "\"containerEdits\":{\"env\":[\"A=\\u00e4\"]}}]\r\n}\r\n",
                StandardCharsets.UTF_16);

        assertThat(cdi("acme.example/x=one")).containsExactly("A=ä");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "deviceNode: [] | unknown key \"deviceNode\"; did you mean \"deviceNodes\"?",
                "deviceNodes: [{path: null0}] | path must be an absolute path",
                "deviceNodes: [{path: /dev/x, major: -1}] | invalid major \"-1\"",
                "hooks: [{hookName: start, path: /x}] | invalid hookName start",
                "env: [A] | invalid variable \"A\"",
                "intelRdt: {closID: a} | intelRdt is not supported"
            })
    void anInvalidSpecIsNamedAndAffectsNoOther(String edits, String problem) throws IOException {
        write("etc/good.yaml", "acme.example/x", "one");
        Files.writeString(
                root.resolve("etc/bad.yaml"),
                "cdiVersion: 0.7.0\nkind: acme.example/x\ndevices:\n- name: two\n  containerEdits: {" + edits + "}\n");

        assertThat(specs.names()).containsExactly("acme.example/x=one");
        assertThatThrownBy(() -> cdi("acme.example/x=two")).hasMessageContaining("bad.yaml:5: " + problem);
    }
}

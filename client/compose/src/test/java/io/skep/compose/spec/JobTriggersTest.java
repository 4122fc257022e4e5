package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.TestProjects;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JobTriggersTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            manual: true | {=@manual}
            schedule: "0 3 * * *" | {=0 3 * * *}
            manual: true, schedule: ["@daily", {cron: "0 12 * * *", concurrency: forbid}] | {=@daily; 0 12 * * *}
            schedule: [{cron: "@daily", concurrency: forbid, missed_fires: one}] | {=@daily}
            schedule: [{cron: "@daily", timezone: Asia/Tokyo, concurrency: queue, missed_fires: skip}] | {=@daily, .missed=skip, .overlap=queue, .timezone=Asia/Tokyo}
            """)
    void triggersBecomeTheLabelsOfAJobThatIsNotRestarted(String triggers, String expected) throws Exception {
        JsonView job = spec(Conversion.stack("", "jobs: {task: {image: a, triggers: {" + triggers + "}}}"), "task");

        assertThat(schedule(job)).hasToString(expected);
        assertThat(job.members("Mode")).containsOnlyKeys("ReplicatedJob");
        assertThat(job.text("TaskTemplate", "RestartPolicy", "Condition")).isEqualTo("none");
    }

    @Test
    void aJobExtendsAServiceWithoutWhatKeepsThatRunning() throws Exception {
        JsonView job = spec(
                Conversion.stack(
                        "restart: always, container_name: www, deploy: {replicas: 3}, volumes: ['data:/data']",
                        "jobs: {task: {extends: web, command: tidy, triggers: {manual: true}}}\nvolumes: {data: {}}"),
                "task");

        assertThat(job.text("TaskTemplate", "ContainerSpec", "Image")).isEqualTo("nginx");
        assertThat(job.list("TaskTemplate", "ContainerSpec", "Mounts"))
                .map(mount -> mount.text("Source"))
                .containsExactly("app_data");
        assertThat(job.text("TaskTemplate", "RestartPolicy", "Condition")).isEqualTo("none");
        assertJson(job.at("Mode"), "{ReplicatedJob: {}}");
        assertThat(job.texts("Labels")).doesNotContainKey("io.skep.aliases");
    }

    @Test
    void theManualJobsThatAServiceWaitsForRunWithTheDeployment() throws Exception {
        StackModel stack = Conversion.stack("depends_on: {seed: {condition: service_completed_successfully}}", """
                jobs:
                  seed: {image: a, depends_on: [migrate], triggers: {manual: true}}
                  migrate: {image: a, triggers: {manual: true}}
                  dump: {image: a, depends_on: [web], triggers: {manual: true}}
                """);

        assertThat(schedule(spec(stack, "seed"))).isEmpty();
        assertThat(schedule(spec(stack, "migrate"))).isEmpty();
        assertThat(spec(stack, "migrate").members("Mode")).containsOnlyKeys("ReplicatedJob");
        assertThat(schedule(spec(stack, "dump"))).hasToString("{=@manual}");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            task: {image: a} | jobs.task.triggers | the key is missing; add triggers: {manual: true}, or a schedule
            task: {image: a, triggers: {manual: false}} | jobs.task.triggers | a job needs a schedule, or manual: true
            web: {image: a, triggers: {manual: true}} | jobs.web | a service has the same name; rename one of them
            task: {image: a, comand: b, triggers: {manual: true}} | jobs.task.comand | unknown key; did you mean "command"?
            task: {image: a, triggers: {schedule: [{timezone: UTC}]}} | jobs.task.triggers.schedule.cron | the key is missing or empty
            task: {image: a, triggers: {schedule: [a, {cron: b, concurrency: queue}]}} | jobs.task.triggers.schedule.concurrency | the schedules of a job must agree on this key; give them one value, or split the job
            """)
    void reportsAnErrorAtItsKey(String jobs, String key, String message) {
        Conversion.assertError("", "jobs: {" + jobs + "}", key, message);
    }

    @Test
    void theMergedFileKeepsJobsInTheirSection() throws ComposeException {
        ComposeProject project = TestProjects.load("""
                services: {web: {image: a}}
                jobs:
                  task: {image: a, triggers: {schedule: ["@daily"]}}
                  other: {image: a, profiles: [tools], triggers: {manual: true}}
                ---
                jobs: {task: {image: b}}
                """, new Diagnostics());

        JsonView document = new JsonView(project.document());
        assertThat(document.members("services")).containsOnlyKeys("web");
        assertThat(document.members("jobs")).containsOnlyKeys("task");
        assertThat(document.text("jobs", "task", "image")).isEqualTo("b");
        assertThat(TestProjects.load(project.toYaml(), new Diagnostics()).document())
                .isEqualTo(project.document());
    }

    private static JsonView spec(StackModel stack, String key) {
        return new JsonView(stack.services().stream()
                .filter(service -> service.name().equals("app_" + key))
                .findFirst()
                .orElseThrow()
                .spec());
    }

    /** Returns the labels of the schedule, without their common prefix. */
    private static Map<String, String> schedule(JsonView spec) {
        Map<String, String> labels = new TreeMap<>();
        spec.texts("Labels").forEach((key, value) -> {
            if (key.startsWith("io.skep.schedule")) {
                labels.put(key.substring("io.skep.schedule".length()), value);
            }
        });
        return labels;
    }
}

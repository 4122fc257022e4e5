package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Maps the keys of a service to the fields of the Engine API. */
class ServiceConverterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            command: sh -c 'echo a b' | Args | [sh, -c, echo a b]
            command: [echo, a b] | Args | [echo, a b]
            command: echo $$HOME | Args | [echo, $HOME]
            entrypoint: /init --fast | Command | [/init, --fast]
            entrypoint: [] | Command | [""]
            command: run | Command | null
            environment: {B: 2, A: true, C: ""} | Env | [A=true, B=2, C=]
            environment: [A=b=c, TOKEN, UNSET] | Env | [A=b=c, TOKEN=xyz, UNSET]
            environment: {A: "{{.Task.Slot}}"} | Env | ["A={{.Task.Slot}}"]
            environment: {A: "{{user}}"} | Env | ['A={{"{{"}}user}}']
            labels: [a=b, c] | Labels | {a: b, c: "", com.docker.stack.namespace: app}
            labels: {com.docker.stack.namespace: other} | Labels | {com.docker.stack.namespace: app}
            user: 1000 | User | "1000"
            working_dir: /srv | Dir | /srv
            init: false | Init | false
            stdin_open: true | OpenStdin | true
            read_only: true | ReadOnly | true
            stop_signal: SIGUSR1 | StopSignal | SIGUSR1
            stop_grace_period: 1m30s | StopGracePeriod | 90000000000
            stop_grace_period: 0s | StopGracePeriod | 0
            extra_hosts: ["a:192.0.2.1", "b:2001:db8::1"] | Hosts | [192.0.2.1 a, "2001:db8::1 b"]
            extra_hosts: ["a=[2001:db8::1]"] | Hosts | ["2001:db8::1 a"]
            extra_hosts: {a: 192.0.2.1} | Hosts | [192.0.2.1 a]
            dns: 192.0.2.53, dns_search: lan | DNSConfig | {Nameservers: [192.0.2.53], Search: [lan]}
            dns_opt: [use-vc] | DNSConfig | {Options: [use-vc]}
            dns: [] | DNSConfig | null
            sysctls: {net.core.somaxconn: 1024} | Sysctls | {net.core.somaxconn: "1024"}
            ulimits: {nproc: -1, nofile: {soft: 1, hard: 2}} | Ulimits \
                | [{Name: nofile, Soft: 1, Hard: 2}, {Name: nproc, Soft: -1, Hard: -1}]
            cap_add: [sys_time, CAP_CHOWN, CHOWN] | CapabilityAdd | [CAP_CHOWN, CAP_SYS_TIME]
            cap_add: [CHOWN, all] | CapabilityAdd | [ALL]
            cap_add: [CHOWN], cap_drop: [CHOWN, KILL] | CapabilityDrop | [CAP_KILL]
            cap_add: [CHOWN], cap_drop: [ALL] | CapabilityDrop | [ALL]
            oom_score_adj: -500 | OomScoreAdj | -500
            """)
    void container(String keys, String field, String expected) throws Exception {
        assertJson(Conversion.service(keys).at("TaskTemplate", "ContainerSpec", field), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            test: pg_isready -q | {Test: [CMD-SHELL, pg_isready -q]}
            test: [CMD, pg_isready, -q] | {Test: [CMD, pg_isready, -q]}
            test: [NONE] | {Test: [NONE]}
            disable: true | {Test: [NONE]}
            disable: false, retries: 5 | {Retries: 5}
            interval: 1.5s, timeout: 500ms | {Interval: 1500000000, Timeout: 500000000}
            start_period: 1h, start_interval: 2s | {StartPeriod: 3600000000000, StartInterval: 2000000000}
            """)
    void healthCheck(String keys, String expected) throws Exception {
        assertJson(
                Conversion.service("healthcheck: {" + keys + "}").at("TaskTemplate", "ContainerSpec", "Healthcheck"),
                expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | null
            restart: always | {Condition: any, MaxAttempts: 0}
            restart: unless-stopped | {Condition: any, MaxAttempts: 0}
            restart: on-failure | {Condition: on-failure, MaxAttempts: 0}
            restart: "on-failure:3" | {Condition: on-failure, MaxAttempts: 3}
            restart: always, deploy: {restart_policy: {condition: none}} | {Condition: none}
            deploy: {restart_policy: {condition: unless-stopped}} | {Condition: any}
            deploy: {restart_policy: {delay: 5s, max_attempts: 2, window: 1m}} \
                | {Delay: 5000000000, MaxAttempts: 2, Window: 60000000000}
            """)
    void restartPolicy(String keys, String expected) throws Exception {
        assertJson(Conversion.service(keys).at("TaskTemplate", "RestartPolicy"), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | Mode | {Replicated: {}}
            replicas: 0 | Mode | {Replicated: {Replicas: 0}}
            mode: global | Mode | {Global: {}}
            mode: global-job | Mode | {GlobalJob: {}}
            mode: replicated-job, replicas: 3 | Mode \
                | {ReplicatedJob: {MaxConcurrent: 3, TotalCompletions: 3}}
            labels: {io.skep.schedule: "@daily"} | Mode | {ReplicatedJob: {}}
            endpoint_mode: dnsrr | EndpointSpec | {Mode: dnsrr}
            `` | UpdateConfig | null
            update_config: {order: start-first} | UpdateConfig | {Parallelism: 1, Order: start-first}
            update_config: {parallelism: 0, delay: 2s} | UpdateConfig | {Parallelism: 0, Delay: 2000000000}
            update_config: {failure_action: rollback, max_failure_ratio: 0.25} | UpdateConfig \
                | {Parallelism: 1, FailureAction: rollback, MaxFailureRatio: 0.25}
            mode: global-job, update_config: {delay: 2s} | UpdateConfig | null
            rollback_config: {monitor: 3s} | RollbackConfig | {Parallelism: 1, Monitor: 3000000000}
            """)
    void deploy(String keys, String field, String expected) throws Exception {
        assertJson(Conversion.service("deploy: {" + keys + "}").at(field), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            deploy: {placement: {constraints: [node.role == worker]}} | {Constraints: [node.role == worker]}
            deploy: {placement: {max_replicas_per_node: 2}} | {MaxReplicas: 2}
            deploy: {placement: {preferences: [{spread: node.labels.zone}]}} \
                | {Preferences: [{Spread: {SpreadDescriptor: node.labels.zone}}]}
            platform: linux/arm/v7 | {Platforms: [{OS: linux}]}
            """)
    void placement(String keys, String expected) throws Exception {
        assertJson(Conversion.service(keys).at("TaskTemplate", "Placement"), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            restart: "always:3" | restart \
                | invalid value "always:3": expected no, always, unless-stopped or on-failure[:ATTEMPTS]
            pull_policy: often | pull_policy | invalid value "often": expected always, missing, never or build
            healthcheck: {test: [curl]} | healthcheck.test | the list must start with CMD, CMD-SHELL or NONE
            healthcheck: {interval: 30} | healthcheck.interval \
                | invalid value "30": expected a duration with a unit, such as 30s or 1m30s
            deploy: {mode: global, replicas: 1} | deploy.replicas \
                | expected 0 or more, and a mode that is not global
            scale: -1 | scale | expected 0 or more, and a mode that is not global
            scale: 2, deploy: {replicas: 3} | scale | differs from services.web.deploy.replicas; remove one
            ulimits: {nofile: {soft: 1}} | ulimits.nofile.hard | the key is missing or empty
            """)
    void errors(String keys, String key, String message) throws Exception {
        Conversion.assertError(keys, "", "services.web." + key, message);
    }
}

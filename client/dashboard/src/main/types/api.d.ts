// The fields of Docker's responses that the dashboard reads, and those of its own server.

declare namespace Api {
  type Labels = Record<string, string>;

  interface ClusterObject {
    ID: string;
    Version: { Index: number };
    CreatedAt: string;
    UpdatedAt: string;
  }

  interface Resources {
    NanoCPUs?: number;
    MemoryBytes?: number;
    Pids?: number;
  }

  interface Node extends ClusterObject {
    Spec: { Name?: string; Labels?: Labels; Role: string; Availability: 'active' | 'pause' | 'drain' };
    Description?: {
      Hostname?: string;
      Platform?: { OS?: string; Architecture?: string };
      Resources?: Resources;
      Engine?: { EngineVersion?: string };
    };
    Status: { State: string; Message?: string; Addr?: string };
    ManagerStatus?: { Leader?: boolean; Reachability?: string; Addr?: string };
  }

  interface Port {
    Protocol: string;
    TargetPort: number;
    PublishedPort?: number;
    PublishMode?: 'ingress' | 'host';
  }

  interface Mount {
    Type: string;
    Source?: string;
    Target: string;
    ReadOnly?: boolean;
  }

  interface TaskSpec {
    ContainerSpec?: {
      Image: string;
      Command?: string[];
      Args?: string[];
      Env?: string[];
      User?: string;
      Mounts?: Mount[];
      Secrets?: { SecretID: string; SecretName: string }[];
      Configs?: { ConfigID: string; ConfigName: string }[];
      Healthcheck?: { Test?: string[] };
    };
    Resources?: { Limits?: Resources; Reservations?: Resources };
    RestartPolicy?: { Condition?: string; Delay?: number; MaxAttempts?: number };
    Placement?: { Constraints?: string[]; Preferences?: { Spread: { SpreadDescriptor: string } }[]; MaxReplicas?: number };
    Networks?: { Target: string }[];
    ForceUpdate?: number;
  }

  interface ServiceSpec {
    Name: string;
    Labels?: Labels;
    TaskTemplate: TaskSpec;
    Mode: { Replicated?: { Replicas?: number }; Global?: object; ReplicatedJob?: object; GlobalJob?: object };
    UpdateConfig?: { Parallelism?: number; Order?: string; FailureAction?: string };
  }

  interface Service extends ClusterObject {
    Spec: ServiceSpec;
    PreviousSpec?: ServiceSpec;
    Endpoint?: { Ports?: Port[]; VirtualIPs?: { NetworkID: string }[] };
    UpdateStatus?: { State: string; StartedAt: string; CompletedAt?: string; Message?: string };
    Stopped?: boolean;
    ServiceStatus?: { RunningTasks: number; DesiredTasks: number };
  }

  interface Task extends ClusterObject {
    Spec: TaskSpec;
    ServiceID?: string;
    NodeID?: string;
    Slot?: number;
    DesiredState: string;
    Status: {
      State: string;
      Timestamp?: string;
      Message?: string;
      Err?: string;
      ContainerStatus?: { ContainerID?: string };
      PortStatus?: { Ports?: Port[] };
    };
  }

  interface Network {
    Id: string;
    Name: string;
    Created: string;
    Scope: string;
    Driver: string;
    IPAM?: { Config?: { Subnet?: string }[] };
  }

  /** Also a config. */
  interface Secret extends ClusterObject {
    Spec: { Name: string };
  }

  interface Event {
    Type: string;
    Action: string;
    Actor: { ID: string; Attributes?: Labels };
    scope: string;
    timeNano: number;
  }

  interface Invitation {
    Challenge: string;
    ID: string;
    User: string;
    Role: string;
  }

  interface StackChange {
    Kind: string;
    Name: string;
    Action: 'create' | 'update' | 'remove' | 'unchanged';
    Fields: { Path: string; Before: string; After: string }[];
    RestartedTasks: string[];
  }

  /** From the dashboard's own server: see ComposeHandler. */
  interface StackPlan {
    Valid: boolean;
    Deployed: boolean;
    FilesChanged: boolean;
    Fingerprint: string;
    Changes: StackChange[];
    Diagnostics: { Severity: 'note' | 'warning' | 'unsupported' | 'error'; Location: string; Key: string; Message: string }[];
  }
}

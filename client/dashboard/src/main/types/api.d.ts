// The fields of the API's responses that the dashboard reads. docs/reference/api.md describes those under /skep/.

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

  interface Hint {
    Text: string;
    Command?: string;
  }

  interface Explanation {
    Summary: string;
    Findings?: { Text: string; Subjects?: string[]; More?: number; Nodes?: { Names?: string[]; More?: number; Reasons?: string[] }[]; Hints?: Hint[] }[];
  }

  interface Condition {
    Node?: string;
    Message: string;
    Fix?: string;
  }

  interface Finding {
    Severity: 'critical' | 'warning';
    Kind: string;
    ObjectType: 'node' | 'service' | 'volume' | 'stack' | '';
    ID: string;
    Name: string;
    Message: string;
    Details?: string[];
    Hints?: Hint[];
  }

  interface Status {
    Node?: string;
    Findings: Finding[];
    Notices?: Omit<Finding, 'Severity'>[];
    More?: number;
  }

  interface HostUsage {
    CPUs: number;
    CPU: number;
    MemoryBytes: number;
    MemoryUsedBytes: number;
    DiskBytes: number;
    DiskUsedBytes: number;
    Temperature?: number;
  }

  interface NodeUsage {
    ID: string;
    Error?: string;
    Host?: HostUsage;
  }

  interface Usage {
    Nodes: NodeUsage[];
    Services: { ID: string; Tasks: number; CPU: number; MemoryBytes: number }[];
    Tasks?: { ID: string; CPU: number; MemoryBytes: number }[];
  }

  type DrainAction = 'start-first' | 'stop-first' | 'with-volumes' | 'stop' | 'pending';

  interface DrainPlan {
    Tasks: { Name: string; Action: DrainAction; To: string; Reason: string }[];
    Volumes: { Name: string; Kind: string; Moves: boolean; To: string; Reason: string }[];
  }

  interface Volume {
    Name: string;
    Kind: 'pinned' | 'shared' | 'local';
    Services: string[];
    Mounts?: { Service: string; Target: string; InUse: boolean }[];
    ProjectPath?: string;
    HostPath?: string;
    Copies: { Node: string; NodeID: string; Status: string; Size?: number; ExpiresAt?: string }[];
    Node?: string;
    NodeID?: string;
    CreatedAt?: string;
    Labels?: Labels;
    Hold?: { Reason: string };
    Replication?: { State: string; Message: string; StandbyID: string };
    LastBackup?: { Time: string };
    Move?: { From: string; To: string; Phase: string; Message: string; Error?: string; StartedAt: string; Progress: { Bytes: number; TotalBytes: number } };
  }

  interface BackupStatus {
    Location?: string;
    NextRun?: string;
    Warnings?: string[];
    Mounts?: MountStatus[];
  }

  interface MountStatus {
    Service: string;
    Target: string;
    Source: string;
    Status: string;
    Reason?: string;
    Hints: Hint[];
  }

  interface Snapshot {
    Snapshot: string;
    Time: string;
    Tag: string;
  }

  interface RegistryImage {
    Name: string;
    Digest: string;
    Size: number;
    Pushed: string;
    Copies: number;
  }

  interface ProxyRoute {
    URL: string;
    Host: string;
    Path: string;
    Access: 'lan' | 'public';
    Dashboard: boolean;
    ServiceID: string;
    Service: string;
    Certificate: string;
    CertificateProblem: string;
    CertificateRetryable?: boolean;
    Target?: string;
  }

  interface Proxy {
    Enabled: boolean;
    LANDomain: string;
    Routes: ProxyRoute[];
  }

  interface Invitation {
    Challenge: string;
    ID: string;
    User: string;
    Role: string;
  }

  interface Registry {
    Enabled: boolean;
    Port: number;
    KeepDays: number;
    PullThrough?: string[];
    Managers: number;
    Images?: RegistryImage[];
  }

  interface JobRun {
    Number: number;
    Trigger: string;
    State: string;
    StartedAt: string;
    FinishedAt?: string;
    Skipped?: number;
    Error?: string;
    Tasks?: { ID: string; NodeID?: string; State: string }[];
  }

  interface Job {
    ID: string;
    Name: string;
    Stack: string;
    Mode: string;
    Schedule: string;
    TimeZone: string;
    Overlap: string;
    TimeoutSeconds: number;
    NextRunAt?: string;
    Queued: boolean;
    Suspended?: boolean;
    Runs: JobRun[];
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
    Fingerprint: string;
    Changes: StackChange[];
    Diagnostics: { Severity: 'note' | 'warning' | 'unsupported' | 'error'; Location: string; Key: string; Message: string }[];
  }

  interface WatchedService {
    ID: string;
    Name: string;
    Policy: string;
    Window: string;
    Image: string;
    Available: string;
    State: string;
    Detail: string;
    DueAt?: string;
    CheckedAt?: string;
  }

  interface StackUpdate {
    ID: string;
    Stack: string;
    Origin: string;
    Number?: number;
    Plain?: boolean;
    Changes?: string[];
    ReturnsTo?: number;
    Undoes: string;
    Phase: string;
    Status: string;
    Finished: boolean;
    StartedAt: string;
    Error: string;
  }

  interface FollowedStack {
    Name: string;
    URL: string;
    Branch: string;
    Path: string;
    Owner: string;
    State: string;
    Error: string;
    AppliedCommit: string;
    Drift: string[];
    Deployments: GitDeployment[];
  }

  interface GitDeployment {
    Number: number;
    Commit: string;
    Subject: string;
    State: string;
    StartedAt?: string;
    Error: string;
    Log?: string;
  }

  interface NotificationChannel {
    Name: string;
    Type: string;
    Target: string;
    Pending: number;
    LastSent: string;
    Error: string;
  }
}

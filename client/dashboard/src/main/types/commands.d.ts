// What the dashboard's own server sends for a command: the records of io.skep.dashboard.report.

declare namespace Command {
  type LossKind =
    | 'writes_since_backup' | 'writes_since_copy' | 'writes_since_deployment' | 'writes_not_on_node' | 'container_files' | 'backups_of_path'
    | 'larger_backups' | 'manual_changes' | 'second_copy' | 'damaged_files' | 'replaced' | 'released' | 'forgotten' | 'deleted' | 'data_on_node';
  interface Loss { Kind: LossKind; Subjects: string[]; Place: string; Since?: string }

  interface Failure {
    Reason: 'invalid_value' | 'plan_changed' | 'node_may_run' | 'deployment_failed' | 'other';
    Message: string;
    Code?: Api.ErrorResponse['code'];
    Logs: { Service: string; Status: string; Lines: string[] }[];
  }

  type ProtectionDetails = Api.Get<'stacks/NAME/protection'>;
  type Move = Api.Item<Api.Response<'post', 'skep/stacks/NAME/failover'>['Moves']>;
  interface Version { Number: number; Origin: string; StartedAt?: string }

  interface Plans {
    Request: { Command: string; Operands: string[]; Options: Record<string, string>; Losses: Loss[] };
    Lifecycle: { Verb: 'start' | 'stop' | 'restart'; Services: string[] };
    SpecChange: { Service: string; Rollback: boolean; Fields: Api.StackChange['Fields'] };
    ImageUpdate: { Service: string; Outcome: 'install' | 'current' | 'skipped'; From: string; To: string; Reason: string };
    Removal: { Objects: Api.StackChange[] };
    VolumeRemoval: { Volumes: { Name: string; Copies: Api.Volume['Copies']; LastBackup?: string }[]; Kept: Record<string, string> };
    Rollback: {
      Stack: string;
      Action: 'return' | 'nothing' | 'cancel' | 'await' | 'abandon';
      Target: Version;
      DataFrom?: Version;
      Changes: string[];
      Restored: string[];
      Unrestored: string[];
      Notes: string[];
    };
    Backup: { Location: string; Steps: string[] };
    VolumeRestore: { Volume: string; Node: string; Backup: Api.Snapshot; Services: string[]; KeepsOldData: boolean };
    AppRestore: { Restore: Api.Response<'post', 'skep/backup/apps/restore'> };
    ProjectRollback: { Rollback: Api.Response<'post', 'skep/apps/rollback'> };
    Forget: { App: Api.Response<'post', 'skep/apps/forget'> };
    Protection: { Details: ProtectionDetails; Data: ProtectionDetails['Data'] };
    Failover: { App: string; Moves: Move[] };
    Failback: { App: string; Moves: Move[] };
    Move: { App: string; Node: string; Data: string[]; Grants: string[] };
    Rebalance: { Forecast: Api.Get<'rebalance/plan'> };
  }

  interface Events {
    Step: { Subject: string; State: 'working' | 'done' | 'failed'; Detail: string };
    Warning: { Message: string };
    Note: { Message: string };
    BackedUp: { Step: string };
    Deployment: { Deployment: Api.StackUpdate };
    Verdict: { Verdict: NonNullable<Api.Item<Api.Get<'apps'>>['Survival']> };
    OldData: { Kept: { Node: string; Location: string; NewerFiles: number; NewerNames: string[] } };
    /** Of the terminal's transcript. */
    Line: { Line: string };
  }

  type Tagged<Types> = { [Type in keyof Types]: { Type: Type } & Types[Type] }[keyof Types];
  type Plan = Tagged<Plans>;
  type Event = Tagged<Events>;

  interface Preview { Plans: Plan[]; Losses: Loss[]; Warnings: Events['Warning'][]; Errors: Failure[]; Fingerprint: string }
  interface Fix { Hint: string; Commands: string[][]; Request: Plans['Request']; Subject: string; Permission: string }
}

// Finds the types of the /skep/ API by a request's path. bin/lib/lint-javascript generates them from docs/reference/openapi.json.

declare namespace Api {
  type Paths = import('../../../target/openapi').paths;

  /** Turns `/skep/jobs/{id}` into the type of the paths that match it. */
  type Template<Route> = Route extends `${infer Head}{${string}}${infer Tail}` ? `${Head}${string}${Template<Tail>}` : Route;
  type Slashes<Path> = Path extends `${string}/${infer Tail}` ? `/${Slashes<Tail>}` : '';
  type RouteOf<Path extends string> = {
    [Route in keyof Paths]: Path extends Template<Route> ? (Slashes<Path> extends Slashes<Route> ? Route : never) : never;
  }[keyof Paths];
  type Operation<Method extends 'get' | 'post' | 'put', Path extends string> = NonNullable<Paths[RouteOf<`/${Path}`>][Method]>;
  type Content<Message> = Message extends { content: infer Media } ? Media[keyof Media] : never;

  /** Docker's endpoints are not described, so their bodies are `any`. */
  type Response<Method extends 'get' | 'post' | 'put', Path extends string> = Path extends `skep/${string}`
    ? Operation<Method, Path> extends { responses: infer All } ? Content<All[Exclude<keyof All, 'default'>]> : never
    : any;
  type Request<Path extends string, Method extends 'post' | 'put' = 'post'> = Path extends `skep/${string}` ? Body<Operation<Method, Path>> : any;
  type Body<Post> = Post extends { requestBody?: never } ? Record<string, never> | undefined : Post extends { requestBody?: infer Message } ? Content<Message> : never;
  type Get<Path extends string> = Response<'get', `skep/${Path}`>;
  type Item<List> = List extends (infer Element)[] ? Element : never;

  type ErrorResponse = import('../../../target/openapi').components['schemas']['ErrorResponse'];
  type Finding = Item<Get<'status'>['Findings']>;
  /** For a Docker Engine, the dashboard derives these parts of the status and the usage itself. */
  type Status = Pick<Get<'status'>, 'Findings'> & Partial<Get<'status'>>;
  type Usage = Pick<Get<'usage'>, 'Nodes'> & {
    Services: Omit<Item<Get<'usage'>['Services']>, 'Name' | 'Running'>[];
    Tasks?: Omit<Item<Get<'usage'>['Tasks']>, 'NodeID'>[];
  };
  type Hint = Item<Finding['Hints']>;
  type Explanation = Get<'why/NAME'>;
  type NodeUsage = Item<Usage['Nodes']>;
  type HostUsage = NonNullable<NodeUsage['Host']>;
  type DrainPlan = Get<'nodes/ID/drain'>;
  type DrainAction = Item<DrainPlan['Tasks']>['Action'];
  type Volume = Item<Get<'volumes'>['Volumes']>;
  type BackupStatus = Get<'backup'>;
  type MountStatus = Item<BackupStatus['Mounts']>;
  type Snapshot = Item<Get<'backup/snapshots'>['Snapshots']>;
  type Registry = Get<'registry'>;
  type RegistryImage = Item<Registry['Images']>;
  type Proxy = Get<'proxy'>;
  type ExposureEntry = Item<Proxy['Exposure']>;
  type ProxyRoute = Item<Proxy['Routes']>;
  type Job = Get<'jobs/ID'>;
  type JobRun = Item<Job['Runs']>;
  type WatchedService = Item<Get<'updates'>['Services']>;
  type StackUpdate = Get<'stack-updates/ID'>;
  type FollowedStack = Get<'followed-stacks/NAME'>;
  type GitDeployment = Item<FollowedStack['Deployments']>;
  type NotificationChannel = Item<Get<'notifications'>>;
}

# Adds pods as workers to a pool, until they are idle. See docs/operate/borrowed-hosts.md.
# Set the image, the address after -join, the parallelism and the limits. Then:
#
#   scagent secret token | kubectl create secret generic scagent-token --from-file=token=/dev/stdin
#   kubectl create -f job.yaml
#
# Jobs with -secret-env stay off workers that have only a token, unless you allow it:
#
#   scagent map -trusted=false -secret-env API_KEY ./fetch ::: a b
apiVersion: batch/v1
kind: Job
metadata:
  generateName: scagent-
spec:
  parallelism: 4
  ttlSecondsAfterFinished: 3600
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false # tasks could read it
      enableServiceLinks: false # a service named scagent would set SCAGENT_ variables
      terminationGracePeriodSeconds: 60 # for -drain-timeout, the -grace of tasks, and their last checkpoints
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # The volume of a Secret is read-only. The agent needs a private copy that it can replace
        # when the secret is rotated.
        - name: token
          image: &image registry.example.org/scagent
          command: [install, -m, "0600", /given/token, /secret/token]
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: given, mountPath: /given}
            - {name: secret, mountPath: /secret}
      containers:
        - name: agent
          image: *image
          args: [-role, worker, -join, head.example.org, -secret-file, /secret/token, -no-multicast, -idle-exit, 5m]
          resources:
            # The agent offers these limits. For a GPU, add nvidia.com/gpu: 1
            # Above the memory, Kubernetes 1.28 and later kill the agent with all its tasks. Submit with
            # -need memory=SIZE, or add -slots, "1" to the args so that a pod runs one task at a time.
            limits: {cpu: "4", memory: 8Gi}
          securityContext: *restricted
          volumeMounts:
            - {name: secret, mountPath: /secret}
            - {name: state, mountPath: /var/lib/scagent}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: given
          secret: {secretName: scagent-token}
        - {name: secret, emptyDir: {medium: Memory}}
        - {name: state, emptyDir: {}}
        - {name: tmp, emptyDir: {}}

# Runs an agent on each node of a Kubernetes cluster. The agents find each other by the name of
# the service, scagent. They need a common secret, because each would otherwise create its own.
#
#   scagent secret -secret-file secret new
#   kubectl create secret generic scagent --from-file=secret
#   kubectl apply -f daemonset.yaml
#   kubectl exec ds/scagent -- scagent submit -all -- hostname
#
# Tasks run as the agent's user, so they can read its secret and submit tasks with it. To prevent
# that, put a worker token into the Secret: scagent secret token >secret
# Jobs with -secret-env then need -trusted=false to run on these pods.
#
# The pods need nothing of their nodes, and satisfy the pod security level "restricted". Therefore
# tasks see neither files, devices nor processes of the node, and cannot become root, not even with
# sudo. They have no cgroups of their own, so a memory limit of the pod is for the agent and all its
# tasks together. Above it, Kubernetes 1.28 and later kill them all; docs/operate/borrowed-hosts.md
# says what to do.
apiVersion: v1
kind: Service
metadata:
  name: scagent
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: scagent}
  ports:
    - {name: tcp, port: 44201, protocol: TCP}
    - {name: udp, port: 44201, protocol: UDP}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: scagent
spec:
  selector:
    matchLabels: {app: scagent}
  template:
    metadata:
      labels: {app: scagent}
    spec:
      automountServiceAccountToken: false # tasks could read it
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # The volume of a Secret is read-only. The agent needs a private copy that it can replace
        # when the secret is rotated.
        - name: secret
          image: &image registry.example.org/scagent
          command: [install, -m, "0600", /given/secret, /secret/secret]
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
          args: [-join, scagent, -no-multicast]
          env:
            - {name: SCAGENT_SECRET_FILE, value: /secret/secret}
            - name: SCAGENT_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
          ports:
            - {containerPort: 44201, protocol: TCP}
            - {containerPort: 44201, protocol: UDP}
            - {containerPort: 44202, protocol: TCP} # the member pool, on the leader of the keepers
            - {containerPort: 44202, protocol: UDP}
          readinessProbe:
            exec: {command: [scagent, info, -q]}
            timeoutSeconds: 10
          livenessProbe:
            exec: {command: [scagent, info, -q]}
            initialDelaySeconds: 60
            periodSeconds: 60
            timeoutSeconds: 30
          resources:
            requests: {cpu: 100m, memory: 128Mi}
          securityContext: *restricted
          volumeMounts:
            - {name: secret, mountPath: /secret}
            - {name: state, mountPath: /var/lib/scagent}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: given
          secret: {secretName: scagent}
        - {name: secret, emptyDir: {medium: Memory}}
        - {name: state, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
